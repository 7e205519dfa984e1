package route

import (
	"cmp"
	"encoding/json"
	"fmt"
	"hash"
	"hash/fnv"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
)

// A message stays in its sender's checkpoint until it has an outcome, so another
// build may have to decode it.

// Name returns the type name in data, or "" if it has none.
func Name(data []byte) string {
	name, _ := typeOf(data) // nil after an error
	return string(name)
}

// Name returns the name of the type that r takes, or "" if r is Raw.
func (r Route) Name() string { return r.name }

// Typed returns the route of the given role for the type that data names, if
// there is one. Unlike Find, it does not allocate for the output of Encode.
func Typed[R Any](routes []R, role Role, data []byte) (Route, bool) {
	name, err := typeOf(data)
	for i := 0; err == nil && i < len(routes); i++ {
		if r := Route(routes[i]); r.role == role && r.name == string(name) {
			return r, true
		}
	}
	return Route{}, false
}

// shapes caches the result of Shape by type. Its size is limited by the
// program's routes.
var shapes sync.Map

// Shape returns a hash of the JSON fields of the type that r takes.
func (r Route) Shape() uint32 {
	shape, ok := shapes.Load(r.in)
	if !ok {
		h := fnv.New32a()
		hashShape(h, r.in, map[reflect.Type]bool{})
		shape, _ = shapes.LoadOrStore(r.in, h.Sum32())
	}
	return shape.(uint32)
}

func hashShape(h hash.Hash, t reflect.Type, enclosing map[reflect.Type]bool) {
	_, _ = fmt.Fprint(h, t.Kind(), "(") // never fails
	if !enclosing[t] && !encodesItself(t) {
		enclosing[t] = true
		switch t.Kind() {
		case reflect.Array:
			_, _ = fmt.Fprint(h, t.Len())
			fallthrough
		case reflect.Pointer, reflect.Slice, reflect.Map:
			hashShape(h, t.Elem(), enclosing)
		case reflect.Struct:
			fields := jsonFields(t)
			for _, name := range slices.Sorted(maps.Keys(fields)) {
				_, _ = fmt.Fprint(h, name, " ")
				hashShape(h, fields[name], enclosing)
			}
		}
		delete(enclosing, t)
	}
	_, _ = fmt.Fprint(h, ")")
}

// jsonFields returns the types of a struct's fields by their JSON names in lower
// case, since decoding ignores case.
func jsonFields(t reflect.Type) map[string]reflect.Type {
	fields := map[string]reflect.Type{}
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
			case (f.IsExported() || embedsStruct(f)) && fields[key] == nil:
				fields[key] = f.Type
			}
		}
	}
	return fields
}

func indirect(t reflect.Type) reflect.Type {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t
}

// Misfits names what the route of the given role would not receive of a typed
// message: "Credit" if there is no route or the message does not decode, and
// "Credit.Gold" for a field that has data and no place.
func Misfits[R Any](routes []R, role Role, data []byte) (names []string) {
	name := Name(data)
	r, err := Find(routes, role, data)
	if name == "" || r.Raw() {
		return nil
	}
	var fields map[string]any
	if err != nil || json.Unmarshal(data, reflect.New(r.in).Interface()) != nil || json.Unmarshal(data, &fields) != nil {
		return []string{name}
	}
	delete(fields, TypeField)
	misfits(fields, r.in, name, &names)
	slices.Sort(names)
	return slices.Compact(names)
}

// misfits adds the paths of the parts of v, a decoded JSON value, that type t has
// no place for.
func misfits(v any, t reflect.Type, path string, names *[]string) {
	if t = indirect(t); t.Kind() == reflect.Interface || encodesItself(t) {
		return
	}
	switch v := v.(type) {
	case []any:
		for i, x := range v {
			if t.Kind() != reflect.Array || i < t.Len() {
				misfits(x, t.Elem(), path, names)
			} else if hasData(x) {
				*names = append(*names, fmt.Sprintf("%s[%d:]", path, t.Len()))
			}
		}
	case map[string]any:
		if t.Kind() == reflect.Map {
			for _, x := range v {
				misfits(x, t.Elem(), path, names)
			}
			return
		}
		fields := jsonFields(t)
		for key, x := range v {
			if f := fields[strings.ToLower(key)]; f != nil {
				misfits(x, f, path+"."+key, names)
			} else if hasData(x) {
				*names = append(*names, path+"."+key)
			}
		}
	}
}

// hasData reports whether a decoded JSON value is not the encoding of a zero
// value.
func hasData(v any) bool {
	switch v := v.(type) {
	case []any:
		return slices.ContainsFunc(v, hasData)
	case map[string]any:
		return slices.ContainsFunc(slices.Collect(maps.Values(v)), hasData)
	}
	return v != nil && v != false && v != 0.0 && v != "" && v != "0001-01-01T00:00:00Z"
}
