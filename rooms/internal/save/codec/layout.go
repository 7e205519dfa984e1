package codec

import (
	"bytes"
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/limpet-games/limpet/internal/base/state/gotype"
)

// layout describes the encoding of a struct: a map of its fields by name or
// number, or an array. Fields are selected by the rules of encoding/json, and a
// "cbor" tag takes precedence over a "json" tag.
type layout struct {
	fields   []field // in encoding order
	array    bool
	embedded []field // embedded pointers whose fields are promoted
	byName   map[string]int
	byNumber map[int64]int
	partial  bool       // some fields may be omitted
	flat     bool       // see planFlat
	omitted  []Omission // with paths from this struct
	fault    error
}

type field struct {
	name     string
	number   int64 // if numbered
	numbered bool
	tagged   bool
	notJSON  bool // it is tagged json:"-", or is embedded through such a field
	omit     bool // its zero value may be omitted
	index    []int
	node     *node
	key      []byte // the encoded name

	// Set if the struct is flat.
	offset uintptr
	kind   reflect.Kind
}

func layoutOf(t reflect.Type, made map[reflect.Type]*node) layout {
	l := layout{byName: map[string]int{}, byNumber: map[int64]int{}}
	if f, ok := t.FieldByName("_"); ok {
		l.array = gotype.SavedTagOf(f).Array
	}
	all := l.gather(t)
	for i := range all {
		f := &all[i]
		f.notJSON = isNotJSON(t, f.index)
		if f.numbered {
			n, err := strconv.Atoi(f.name)
			if err != nil {
				l.fault = fmt.Errorf("tag keyasint of field %s requires a number, not %q", t.FieldByIndex(f.index).Name, f.name)
			}
			f.number, f.name = int64(n), strconv.Itoa(n)
		}
	}
	slices.SortFunc(all, field.compare)
	for len(all) > 0 {
		n := 1
		for n < len(all) && all[n].name == all[0].name && all[n].numbered == all[0].numbered {
			n++
		}
		hidden := all[:n]
		if n == 1 || all[1].notJSON && !all[0].notJSON || len(all[0].index) < len(all[1].index) || all[0].tagged && !all[1].tagged {
			l.fields, hidden = append(l.fields, all[0]), hidden[1:]
		}
		for _, f := range hidden {
			if !isPlaceholder(t.FieldByIndex(f.index)) {
				l.omit(t, f.index, fmt.Sprintf("has the same saved name as another field, %q: give it another in a cbor tag", f.name))
			}
		}
		all = all[n:]
	}
	for i := range l.fields {
		f := &l.fields[i]
		f.node = makeNode(t.FieldByIndex(f.index).Type, made)
		f.key = must(Encoding.Marshal(f.name))
		if f.numbered {
			f.key = must(Encoding.Marshal(f.number))
		}
	}
	l.fields = slices.DeleteFunc(l.fields, func(f field) bool {
		if f.node.class == nothing {
			l.omit(t, f.index, fmt.Sprintf("is a %s, which cannot be saved", f.node.t))
		}
		return f.node.class == nothing
	})
	slices.SortFunc(l.fields, func(a, b field) int {
		if l.array {
			return slices.Compare(a.index, b.index)
		}
		return bytes.Compare(a.key, b.key)
	})
	for i, f := range l.fields {
		l.partial = l.partial || f.omit || (len(f.index) > 1 && len(l.embedded) > 0)
		if f.numbered {
			l.byNumber[f.number] = i
		} else {
			l.byName[f.name] = i
		}
	}
	slices.SortFunc(l.omitted, func(a, b Omission) int { return strings.Compare(a.Path, b.Path) })
	l.planFlat(t)
	return l
}

// compare orders fields by name, with the dominant field of each name first. Releases before 0.15.0 did not save
// a field that is notJSON, so stored data of its name belongs to another.
func (f field) compare(g field) int {
	return cmp.Or(
		strings.Compare(f.name, g.name), first(f.numbered, g.numbered), first(!f.notJSON, !g.notJSON),
		cmp.Compare(len(f.index), len(g.index)), first(f.tagged, g.tagged), slices.Compare(f.index, g.index),
	)
}

func first(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

// gather lists the fields of a struct and its embedded structs, breadth first.
func (l *layout) gather(outer reflect.Type) (all []field) {
	type level map[reflect.Type][][]int
	seen := map[reflect.Type]bool{}
	for now := (level{outer: {nil}}); len(now) > 0; {
		next := level{}
		for t, at := range now {
			if len(at) > 1 || seen[t] { // duplicates at one level hide each other
				for _, index := range at {
					if t.Size() > 0 && !isLock(t) {
						l.omit(outer, index, "is embedded twice: give it a field name")
					}
				}
				continue
			}
			seen[t] = true
			for i := range t.NumField() {
				index := append(slices.Clip(at[0]), i)
				f, inner, ok := fieldOf(t.Field(i), index)
				switch {
				case !ok:
					if !MayBeLost(t, t.Field(i)) {
						l.omit(outer, index, `is unexported: export it, and tag it share:"-" if players must not see it`)
					}
				case inner == nil:
					all = append(all, f)
				default:
					next[inner] = append(next[inner], f.index)
					if t.Field(i).Type.Kind() == reflect.Pointer {
						l.embedded = append(l.embedded, f)
					}
				}
			}
		}
		now = next
	}
	return all
}

// fieldOf parses a field's tag. ok is false if the field is not saved. inner is
// set for an embedded struct whose fields are promoted.
func fieldOf(s reflect.StructField, index []int) (f field, inner reflect.Type, ok bool) {
	t := s.Type
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	tag := gotype.SavedTagOf(s)
	isEmbeddedStruct := s.Anonymous && t.Kind() == reflect.Struct
	if tag.Skip || !s.IsExported() && !isEmbeddedStruct {
		return f, nil, false
	}
	if isEmbeddedStruct && t != timeType && tag.Name == "" {
		return field{name: s.Name, index: index}, t, true
	}
	return field{name: cmp.Or(tag.Name, s.Name), tagged: tag.Given, omit: tag.Omit, numbered: tag.Numbered, index: index}, nil, true
}

// valueAt returns a field of v, or false if it is behind a nil pointer.
func valueAt(v reflect.Value, index []int) (reflect.Value, bool) {
	for i, n := range index {
		if i > 0 && v.Kind() == reflect.Pointer {
			if v.IsNil() {
				return reflect.Value{}, false
			}
			v = v.Elem()
		}
		v = v.Field(n)
	}
	return v, true
}
