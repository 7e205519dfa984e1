package route

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
)

// Misfit describes how data looks as if a field of r's type had been renamed: it
// has a field that the type lacks, and lacks one that the type has. Otherwise it
// returns "". It ignores nested fields, and is much slower than Decode.
func (r Route) Misfit(data []byte) string {
	var fields map[string]json.RawMessage
	if r.in.Kind() != reflect.Struct || encodesItself(r.in) || json.Unmarshal(data, &fields) != nil {
		return ""
	}
	unknown, missing := slices.Sorted(maps.Keys(fields)), ""
	if isBareSeat(unknown) {
		return ""
	}
	take := func(name string) bool {
		n := len(unknown)
		unknown = slices.DeleteFunc(unknown, func(key string) bool { return strings.EqualFold(key, name) })
		return len(unknown) < n
	}
	take(TypeField)
	for _, f := range reflect.VisibleFields(r.in) {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		if name == "-" || !f.IsExported() || f.Anonymous && name == "" {
			continue
		}
		if name == "" {
			name = f.Name
		}
		if !take(name) && missing == "" && len(f.Index) == 1 {
			missing = name
		}
	}
	if len(unknown) == 0 || missing == "" {
		return ""
	}
	return fmt.Sprintf("unknown field %.*s, and no %s", maxQuoted, unknown[0], missing)
}

// CheckOverlap returns an Error if data has values, but none of the fields of r's type. A type without fields ignores its data,
// and any type may ignore what a matchmaking queue adds unasked.
func (r Route) CheckOverlap(data []byte) error {
	var sent map[string]any
	if r.in.Kind() != reflect.Struct || r.in.Size() == 0 || encodesItself(r.in) || json.Unmarshal(data, &sent) != nil || !hasData(sent) {
		return nil
	}
	names, wanted := slices.Sorted(maps.Keys(sent)), jsonFields(r.in)
	if isBareSeat(names) || slices.ContainsFunc(names, func(name string) bool { return wanted[strings.ToLower(name)] != nil }) {
		return nil
	}
	return Error(fmt.Sprintf("%v has none of the fields %.*s", r.in, maxQuoted, strings.Join(names, ", ")))
}

// isBareSeat reports whether the sorted names are the fields of a matchmaking.Seat without data of the game's own.
// Queues of all releases send it without a mark, so it is known by its fields.
func isBareSeat(names []string) bool {
	return slices.Equal(names, []string{"Rating", "Team"}) || slices.Equal(names, []string{"Party", "Rating", "Team"})
}

// Fits reports whether the JSON of a sent type may decode into another. It
// compares only the outermost values, and the names of their fields.
func Fits(sent, want reflect.Type) bool {
	sent, want = indirect(sent), indirect(want)
	form := func(t reflect.Type) string {
		switch k := t.Kind(); {
		case k == reflect.Interface || encodesItself(t) || t == reflect.TypeFor[[]byte]():
			return ""
		case k >= reflect.Int && k <= reflect.Float64:
			return "a number"
		}
		return jsonName(t)
	}
	if a, b := form(sent), form(want); a == "" || b == "" || sent.Kind() != reflect.Struct || want.Kind() != reflect.Struct {
		return a == "" || b == "" || a == b
	}
	has := jsonFields(sent)
	return !slices.ContainsFunc(slices.Collect(maps.Keys(jsonFields(want))), func(name string) bool { return has[name] == nil })
}

// HasData reports whether a decoded JSON value is not the encoding of a zero value.
func HasData(v any) bool { return hasData(v) }
