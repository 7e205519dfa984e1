package route

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/internal/base/state/gotype"
)

// CheckOverlap returns an Error if data has values, but none of the fields of r's type. A type without fields ignores its data,
// and any type may ignore what a matchmaking queue adds unasked.
func (r Route) CheckOverlap(data []byte) error { return checkOverlap(r.in, data) }

func checkOverlap(t reflect.Type, data []byte) error {
	var sent map[string]any
	if t.Kind() != reflect.Struct || t.Size() == 0 || gotype.Custom(t) || json.Unmarshal(data, &sent) != nil || !hasData(sent) {
		return nil
	}
	names, wanted := slices.Sorted(maps.Keys(sent)), jsonFields(t)
	if isBareSeat(names) || gotype.ObjectOf(t).Rest != nil || slices.ContainsFunc(names, func(name string) bool { return wanted[strings.ToLower(name)] != nil }) {
		return nil
	}
	return Error(fmt.Sprintf("%v has none of the fields %.*s", t, maxQuoted, strings.Join(names, ", ")))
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
		case k == reflect.Interface || gotype.Custom(t) || t == reflect.TypeFor[[]byte]():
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
	return gotype.ObjectOf(sent).Rest != nil || !slices.ContainsFunc(slices.Collect(maps.Keys(jsonFields(want))), func(name string) bool { return has[name] == nil })
}

// HasData reports whether a decoded JSON value is not the encoding of a zero value.
func HasData(v any) bool { return hasData(v) }
