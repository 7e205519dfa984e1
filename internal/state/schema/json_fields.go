package schema

import (
	"encoding/json"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// jsonField is a field that package encoding/json reads and writes.
type jsonField struct {
	name, goName string
	of           reflect.Type
	index        []int
	share        ShareTag
	tagged       bool // its name comes from a tag
	lent         bool // promoted through an embedded pointer, and missing if that is nil
	omitEmpty    bool
	omitZero     bool
	quoted       bool
}

// jsonFields lists the fields of a struct, including promoted ones, by the
// rules of package encoding/json.
func jsonFields(t reflect.Type) []jsonField {
	var all []jsonField
	collect(t, jsonField{}, nil, &all)
	return byName(all)
}

// collect adds the fields of t, the type of the field in. within lists the
// enclosing structs.
func collect(t reflect.Type, in jsonField, within []reflect.Type, all *[]jsonField) {
	if slices.Contains(within, t) {
		return // the same fields at a shallower depth hide these
	}
	within = append(slices.Clip(within), t)
	for i := range t.NumField() {
		g := t.Field(i)
		at := append(slices.Clip(in.index), i)
		tag := g.Tag.Get("json")
		inner := g.Type
		if inner.Name() == "" && inner.Kind() == reflect.Pointer {
			inner = inner.Elem()
		}
		embedded := g.Anonymous && inner.Kind() == reflect.Struct
		if tag == "-" || !g.IsExported() && !embedded {
			continue
		}
		name, options, _ := strings.Cut(tag, ",")
		if name != "" && !validName(name) {
			name = oddName(name)
		}
		if embedded && name == "" {
			collect(inner, jsonField{index: at, lent: in.lent || g.Type.Kind() == reflect.Pointer}, within, all)
			continue
		}
		f := jsonField{name: name, goName: g.Name, of: g.Type, index: at, lent: in.lent, tagged: name != "", share: ShareTag(g.Tag.Get("share"))}
		if name == "" {
			f.name = g.Name
		}
		for option := range strings.SplitSeq(options, ",") {
			f.omitEmpty = f.omitEmpty || option == "omitempty" && canBeEmpty(g.Type)
			f.omitZero = f.omitZero || option == "omitzero"
			f.quoted = f.quoted || option == "string"
		}
		*all = append(*all, f)
	}
}

// canBeEmpty reports whether omitempty can omit a value of type t.
func canBeEmpty(t reflect.Type) bool {
	return t.Kind() != reflect.Struct && (t.Kind() != reflect.Array || t.Len() == 0)
}

// validName reports whether package encoding/json accepts s as a name in a tag.
func validName(s string) bool {
	for _, c := range s {
		if !strings.ContainsRune("!#$%&()*+-./:;<=>?@[]^_{|}~ ", c) && !unicode.IsLetter(c) && !unicode.IsDigit(c) {
			return false
		}
	}
	return s != ""
}

// wins reports whether f dominates the other fields with its name: it is the
// shallowest, or the only tagged one at its depth. If no field dominates, all
// are dropped.
func (f jsonField) wins(all []jsonField) bool {
	for _, g := range all {
		if slices.Equal(f.index, g.index) {
			continue
		}
		if len(g.index) < len(f.index) || len(g.index) == len(f.index) && (g.tagged || !f.tagged) {
			return false
		}
	}
	return true
}

// byName removes the fields that are hidden by others with the same name.
func byName(all []jsonField) []jsonField {
	groups := map[string][]jsonField{}
	for _, f := range all {
		groups[f.name] = append(groups[f.name], f)
	}
	return slices.DeleteFunc(all, func(f jsonField) bool { return !f.wins(groups[f.name]) })
}

// oddName returns the name that package json derives from a malformed tag,
// which differs between Go versions. It returns "" if the tag's name is
// ignored.
func oddName(name string) string {
	const ignored = "NameOfTheField"
	probe := reflect.StructOf([]reflect.StructField{
		{Name: ignored, Type: reflect.TypeFor[int](), Tag: reflect.StructTag("json:" + strconv.Quote(name))},
	})
	var keys map[string]int
	if raw, err := json.Marshal(reflect.Zero(probe).Interface()); err != nil || json.Unmarshal(raw, &keys) != nil {
		return ""
	}
	for key := range keys {
		if key != ignored {
			return key
		}
	}
	return ""
}
