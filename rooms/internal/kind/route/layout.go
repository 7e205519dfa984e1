package route

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/limpet-games/limpet/internal/base/state/gotype"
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

	Exact map[string]string `json:"exact,omitempty"` // the names of those Fields whose case counts
	Rest  int               `json:"rest,omitempty"`  // unless 0, a map for the members that have no field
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
	n := node{Form: anyForm, Custom: gotype.Custom(t)}
	switch k := t.Kind(); {
	case k == reflect.Struct: // one that decodes itself usually still uses its fields
		l.addFields(&n, t, known)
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

// addFields lets n describe the struct t.
func (l *Layout) addFields(n *node, t reflect.Type, known map[reflect.Type]int) {
	wrap := func(f form, elem int) int {
		*l = append(*l, node{Form: f, Elem: elem})
		return len(*l) - 1
	}
	fields := jsonFields(t)
	n.Form, n.Fields, n.Exact = structForm, map[string]int{}, map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		f := fields[name]
		n.Fields[name] = l.add(f.Type, known)
		if f.Quoted {
			n.Fields[name] = wrap(quotedForm, n.Fields[name])
		}
		if f.ExactCase {
			n.Exact[name] = f.Name
		}
	}
	if rest := gotype.ObjectOf(t).Rest; rest != nil {
		elem := reflect.TypeFor[any]()
		if of := gotype.Indirect(rest.Type); of.Kind() == reflect.Map {
			elem = of.Elem()
		}
		n.Rest = wrap(mapForm, l.add(elem, known))
	}
}

// jsonFields returns a struct's fields by their JSON names in lower case, since decoding ignores case.
func jsonFields(t reflect.Type) map[string]*gotype.Field {
	object, fields := gotype.ObjectOf(t), map[string]*gotype.Field{}
	for i := range object.Fields {
		f := &object.Fields[i]
		if name := strings.ToLower(f.Name); fields[name] == nil || len(f.Index) < len(fields[name].Index) {
			fields[name] = f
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
		sameParts := a.Elem == b.Elem && a.Key == b.Key && a.Rest == b.Rest && maps.Equal(a.Fields, b.Fields) && maps.Equal(a.Exact, b.Exact)
		return sameParts && a.Form == b.Form && a.Size == b.Size && a.Custom == b.Custom
	})
}
