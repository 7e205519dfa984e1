package route

import (
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"reflect"
	"sync"

	"github.com/limpet-games/limpet/internal/base/state/gotype"
	"github.com/limpet-games/limpet/rooms/internal/kind/gamedata"
)

// A reply between rooms may have fields that are hidden from players, and its JSON does not say which. So a reply becomes
// a response only through the type of the request's route, in which Check has found no such field.

// ResponseFrom converts another room's reply to a response of r, which is a route for requests.
func (r Route) ResponseFrom(reply []byte) ([]byte, error) {
	if r.out == reflect.TypeFor[any]() {
		return nil, nil
	}
	if err := r.CheckForwarding(); err != nil {
		return nil, err
	}
	if len(reply) == 0 && r.out.Size() > 0 {
		return nil, fmt.Errorf("the reply is empty: want a %v", r.out)
	}
	out := reflect.New(r.out)
	if len(reply) > 0 {
		if err := gamedata.Decode(argument(reply), out.Interface(), "", nil); err != nil {
			return nil, err
		}
	}
	if v := reflect.Indirect(out.Elem()); v.IsValid() && v.IsZero() { // otherwise one of its fields has matched
		if err := checkOverlap(indirect(r.out), reply); err != nil {
			return nil, err
		}
	}
	return EncodeResponse(out.Elem().Interface())
}

// closedTypes holds the results that have passed CheckForwarding. Its size is limited by the program's routes.
var closedTypes sync.Map

// CheckForwarding returns an error if r's response could take fields of a reply that its type does not name.
func (r Route) CheckForwarding() error {
	if _, ok := closedTypes.Load(r.out); ok || r.out == reflect.TypeFor[any]() {
		return nil
	}
	if r.out == reflect.TypeFor[[]byte]() || takesAnything(r.out, map[reflect.Type]bool{}) {
		return errors.New("the response is a " + r.out.String() + ", which could show a player the hidden fields of a reply: " +
			"use a type without interfaces and raw JSON")
	}
	closedTypes.Store(r.out, true)
	return nil
}

// takesAnything reports whether t has a part that keeps any JSON as it is.
func takesAnything(t reflect.Type, seen map[reflect.Type]bool) bool {
	if t.Kind() == reflect.Interface || t == reflect.TypeFor[json.RawMessage]() || t == reflect.TypeFor[jsontext.Value]() {
		return true
	}
	if seen[t] {
		return false
	}
	seen[t] = true
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		return takesAnything(t.Elem(), seen)
	case reflect.Struct:
		for f := range t.Fields() {
			if gotype.RoleOf(f).InJSON() && takesAnything(f.Type, seen) {
				return true
			}
		}
	}
	return false
}

// Named returns the route of the given role for the type with the given name, or the Raw one for "".
func Named[R Any](routes []R, role Role, name string) (Route, bool) {
	for i := range routes {
		if r := Route(routes[i]); r.role == role && r.name == name {
			return r, true
		}
	}
	return Route{}, false
}
