package route

import (
	"cmp"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
)

// Layout describes which JSON a Go type reads, in a form that another program
// can use. Its first node is the type itself. Layouts are stored as JSON.
type Layout []node

// form is the sort of value that a node reads. One from a later release reads anything.
type form string

const (
	anyForm     form = "any"
	boolForm    form = "bool"
	intForm     form = "int"
	uintForm    form = "uint"
	floatForm   form = "float"
	stringForm  form = "string"
	bytesForm   form = "bytes"
	quotedForm  form = "quoted" // Elem in a string, for the option ",string"
	pointerForm form = "pointer"
	sliceForm   form = "slice"
	arrayForm   form = "array"
	mapForm     form = "map"
	structForm  form = "struct"
)

// node describes one type. It refers to others by their indexes in the Layout.
type node struct {
	Form   form           `json:"form"`
	Size   int            `json:"size,omitempty"` // the bits of a number, or the length of an array
	Elem   int            `json:"elem,omitempty"`
	Key    int            `json:"key,omitempty"`
	Fields map[string]int `json:"fields,omitempty"` // by name in lower case
	Custom bool           `json:"custom,omitempty"` // the type decodes itself, so it may read other values too

	always []string // the fields that every encoded value has; not stored
}

// Anything is the layout of a reader that ignores nothing. It must not be modified.
var Anything = Layout{{Form: anyForm}}

// layouts caches the result of LayoutOf. Its size is limited by the program's types.
var layouts sync.Map

// LayoutOf returns the layout of a type as Decode reads it. It must not be modified.
func LayoutOf(t reflect.Type) Layout {
	if t == reflect.TypeFor[[]byte]() {
		return Anything
	}
	if l, ok := layouts.Load(t); ok {
		return l.(Layout)
	}
	var l Layout
	l.add(t, map[reflect.Type]int{})
	layouts.Store(t, l)
	return l
}

// add adds the nodes of t, unless they are known, and returns the index of its own.
func (l *Layout) add(t reflect.Type, known map[reflect.Type]int) int {
	if i, ok := known[t]; ok {
		return i
	}
	i := len(*l)
	known[t], *l = i, append(*l, node{})
	n := node{Form: anyForm, Custom: encodesItself(t)}
	switch k := t.Kind(); {
	case k == reflect.Struct: // one that decodes itself usually still uses its fields
		n.Form, n.Fields, n.always = structForm, l.addFields(t, known), alwaysWritten(t)
	case n.Custom, t == reflect.TypeFor[json.Number]():
	case k == reflect.Bool:
		n.Form = boolForm
	case k >= reflect.Int && k <= reflect.Int64:
		n.Form, n.Size = intForm, t.Bits()
	case k >= reflect.Uint && k <= reflect.Uintptr:
		n.Form, n.Size = uintForm, t.Bits()
	case k == reflect.Float32, k == reflect.Float64:
		n.Form, n.Size = floatForm, t.Bits()
	case k == reflect.String:
		n.Form = stringForm
	case k == reflect.Pointer:
		n.Form, n.Elem = pointerForm, l.add(t.Elem(), known)
	case k == reflect.Slice && t.Elem().Kind() == reflect.Uint8:
		n.Form, n.Elem = bytesForm, l.add(t.Elem(), known)
	case k == reflect.Slice:
		n.Form, n.Elem = sliceForm, l.add(t.Elem(), known)
	case k == reflect.Array:
		n.Form, n.Size, n.Elem = arrayForm, t.Len(), l.add(t.Elem(), known)
	case k == reflect.Map:
		n.Form, n.Key, n.Elem = mapForm, l.add(t.Key(), known), l.add(t.Elem(), known)
	}
	(*l)[i] = n
	return i
}

func (l *Layout) addFields(t reflect.Type, known map[reflect.Type]int) map[string]int {
	fields, indexes := structFields(t), map[string]int{}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		i := l.add(fields[name].Type, known)
		if isQuoted(fields[name]) {
			*l = append(*l, node{Form: quotedForm, Elem: i})
			i = len(*l) - 1
		}
		indexes[name] = i
	}
	return indexes
}

// alwaysWritten returns the names of the fields that the encoding of a struct is sure to have.
func alwaysWritten(t reflect.Type) (names []string) {
	embedsPointer := func(f reflect.StructField) bool { return f.Anonymous && f.Type.Kind() == reflect.Pointer }
	if encodesItself(t) || slices.ContainsFunc(reflect.VisibleFields(t), embedsPointer) {
		return nil
	}
	for name, f := range structFields(t) {
		if !strings.Contains(f.Tag.Get("json"), ",omit") { // omitempty or omitzero
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

func isQuoted(f reflect.StructField) bool {
	t := indirect(f.Type)
	scalar := t.Kind() <= reflect.Float64 || t.Kind() == reflect.String
	return scalar && !encodesItself(t) && slices.Contains(strings.Split(f.Tag.Get("json"), ",")[1:], "string")
}

// structFields returns a struct's fields by their JSON names in lower case, since
// decoding ignores case.
func structFields(t reflect.Type) map[string]reflect.StructField {
	fields := map[string]reflect.StructField{}
	for structs, i := []reflect.Type{t}, 0; i < len(structs); i++ { // outer fields take precedence
		for f := range structs[i].Fields() {
			tag := f.Tag.Get("json")
			name, _, _ := strings.Cut(tag, ",")
			switch key := strings.ToLower(cmp.Or(name, f.Name)); {
			case tag == "-":
			case name == "" && embedsStruct(f):
				if inner := indirect(f.Type); !slices.Contains(structs, inner) {
					structs = append(structs, inner)
				}
			case (f.IsExported() || embedsStruct(f)) && fields[key].Type == nil:
				fields[key] = f
			}
		}
	}
	return fields
}

// ReadsAnything reports whether l says nothing about its data, like Anything.
func (l Layout) ReadsAnything() bool { return len(l) == 1 && l[0].Form == anyForm && !l[0].Custom }

// HasCustom reports whether a part of the type decodes itself. Only its code can tell what it rejects.
func (l Layout) HasCustom() bool {
	return slices.ContainsFunc(l, func(n node) bool { return n.Custom })
}

// Equal reports whether two layouts are the same.
func (l Layout) Equal(other Layout) bool {
	return slices.EqualFunc(l, other, func(a, b node) bool {
		sameParts := a.Elem == b.Elem && a.Key == b.Key && maps.Equal(a.Fields, b.Fields)
		return sameParts && a.Form == b.Form && a.Size == b.Size && a.Custom == b.Custom
	})
}
