package actor

import (
	"fmt"
	"reflect"
	"strings"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/codec"
)

// maxNamedFields limits the fields that one error names.
const maxNamedFields = 12

// checkSaved returns an error if the handler has data that looks saved, and is not.
func (g *game) checkSaved(k rooms.Kind) error {
	durable := k.Durability != rooms.None()
	if g.state == nil {
		if fields := dataFields(reflect.TypeOf(g.handler), "", map[reflect.Type]bool{}); durable && len(fields) > 0 {
			return fmt.Errorf("handler %T has no method State, so a restart would lose %s. Keep its data in a struct, and add "+
				"State() any to return its address. If a field holds only settings or may be lost, tag it `cbor:\"-\"`. "+
				"If the rooms need not be saved, set Durability to rooms.None()", g.handler, joinSome(fields, ", "))
		}
		return nil
	}
	if durable && reflect.TypeOf(g.state).Elem().Size() > 0 && g.handler.(rooms.Stateful).State() != g.state {
		return fmt.Errorf("the method State of handler %T returns a new pointer in each call, so nothing would be saved: "+
			"give it a pointer receiver, and return the address of a field", g.handler)
	}
	var texts []string
	for _, o := range g.form.Omissions(validOnlyInCalls) {
		texts = append(texts, o.String())
	}
	if len(texts) > 0 {
		return fmt.Errorf("a restart would lose a part of the state: %s. If a field may be lost, tag it or the field that "+
			"holds it `cbor:\"-\"`", joinSome(texts, "; "))
	}
	return nil
}

func validOnlyInCalls(t reflect.Type) string {
	if t == reflect.TypeFor[rooms.Member]() || t == reflect.TypeFor[rooms.Room]() {
		return fmt.Sprintf("holds a %s, which is valid only during a call: store a rooms.MemberID instead", t)
	}
	return ""
}

// dataFields returns the fields of a handler's type that could hold a game's data. Functions and channels could not.
func dataFields(t reflect.Type, path string, open map[reflect.Type]bool) (paths []string) {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	switch {
	case t.Kind() == reflect.Func, t.Kind() == reflect.Chan, t.Size() == 0, open[t]:
		return nil
	case t.Kind() != reflect.Struct && path == "":
		return []string{"its value"}
	case t.Kind() != reflect.Struct:
		return []string{path}
	}
	open[t] = true
	defer delete(open, t)
	for f := range t.Fields() {
		name := strings.TrimPrefix(path+"."+f.Name, ".")
		switch {
		case codec.MayBeLost(t, f):
		case f.Anonymous || f.Type.Kind() == reflect.Func || f.Type.Kind() == reflect.Chan:
			paths = append(paths, dataFields(f.Type, name, open)...)
		default:
			paths = append(paths, name)
		}
	}
	return paths
}

func joinSome(texts []string, separator string) string {
	if more := len(texts) - maxNamedFields; more > 0 {
		texts = append(texts[:maxNamedFields:maxNamedFields], fmt.Sprintf("and %d more", more))
	}
	return strings.Join(texts, separator)
}
