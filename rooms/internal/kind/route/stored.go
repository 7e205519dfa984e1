package route

import (
	"encoding/json"
	"fmt"
	"hash"
	"hash/fnv"
	"maps"
	"reflect"
	"slices"
	"sync"

	"github.com/limpet-games/limpet/internal/base/state/gotype"
	"github.com/limpet-games/limpet/rooms/internal/kind/gamedata"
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
	if !enclosing[t] && !gotype.Custom(t) {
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
				hashShape(h, fields[name].Type, enclosing)
			}
		}
		delete(enclosing, t)
	}
	_, _ = fmt.Fprint(h, ")")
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
	if err != nil || !r.Decodes(data) {
		return []string{name}
	}
	return r.Unread(data, name)
}

// Decodes reports whether r's function can be called with data, although it may not get all of it.
func (r Route) Decodes(data []byte) bool {
	return r.Raw() || gamedata.Decode(Trial{Data: data}, reflect.New(r.in).Interface(), "", nil) == nil
}

// Unread names all values in data that r's type has no place for. The names begin with root.
func (r Route) Unread(data []byte, root string) []string {
	trial := Trial{Data: data, Intended: Anything, Typed: !r.role.Single()}
	lost, _ := gamedata.Split(gamedata.Decode(trial, reflect.New(r.in).Interface(), root, nil)) // Call rejects invalid data
	return lost
}

// hasData reports whether a decoded JSON value is not the encoding of a zero
// value.
func hasData(v any) bool {
	switch v := v.(type) {
	case json.Number:
		f, _ := v.Float64() // infinite if it is out of range
		return f != 0
	case []any:
		return slices.ContainsFunc(v, hasData)
	case map[string]any:
		return slices.ContainsFunc(slices.Collect(maps.Values(v)), hasData)
	}
	return v != nil && v != false && v != 0.0 && v != "" && v != "0001-01-01T00:00:00Z"
}
