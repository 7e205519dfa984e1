package game

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"strings"

	"github.com/limpet-games/limpet/internal/base/state/gotype"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/save/codec"
)

// maxNamedFields limits the fields that one error names.
const maxNamedFields = 12

// checkSaved returns an error if the handler has data that looks saved, and is not.
func (g *Game) checkSaved(k rooms.Kind) error {
	durable := k.Durability != rooms.None()
	unsaved := g.dataBesideState()
	if g.State == nil {
		if durable && len(unsaved) > 0 {
			return fmt.Errorf("handler %T has no method State, so a restart would lose %s. Keep its data in a struct, and add "+
				"State() any to return its address. If a field holds only settings or may be lost, tag it `cbor:\"-\"`. "+
				"If the rooms need not be saved, set Durability to rooms.None()", g.Handler, joinSome(unsaved, ", "))
		}
		return nil
	}
	if durable && reflect.TypeOf(g.State).Elem().Size() > 0 && g.Handler.(rooms.Stateful).State() != g.State {
		return fmt.Errorf("the method State of handler %T returns a new pointer in each call, so nothing would be saved: "+
			"give it a pointer receiver, and return the address of a field", g.Handler)
	}
	var texts []string
	for _, o := range g.Form.Omissions(validOnlyInCalls) {
		texts = append(texts, o.String())
	}
	var inside, beside error
	if len(texts) > 0 {
		inside = fmt.Errorf("a restart would lose a part of the state: %s. If a field may be lost, tag it or the field that "+
			"holds it `cbor:\"-\"`", joinSome(texts, "; "))
	}
	if durable && len(unsaved) > 0 {
		beside = fmt.Errorf("a restart would lose what handler %T has beside its state: %s. Move each field into the state, "+
			"or tag it `cbor:\"-\"` if New or Start sets it or it may be lost", g.Handler, joinSome(unsaved, ", "))
	}
	return errors.Join(inside, beside)
}

// checkUnshared returns an error if two rooms of a kind would have the memory of their data in common.
func (g *Game) checkUnshared(k rooms.Kind) error {
	var other Game
	if other.Make(&k) != nil { // the start of a room reports it
		return nil
	}
	if a, b := reflect.ValueOf(g.Handler), reflect.ValueOf(other.Handler); a.Kind() == reflect.Pointer && a.Equal(b) {
		if g.State != nil && reflect.TypeOf(g.State).Elem().Size() > 0 || len(g.dataBesideState()) > 0 {
			return fmt.Errorf("all rooms would share their data, because New returns one %T each time: let it make a new handler", g.Handler)
		}
	}
	if shared := g.SharedWith(&other); shared != "" {
		return fmt.Errorf("all rooms would share %s, because New gives each the same map, slice or pointer: let New make it, or copy it, as with "+
			"maps.Clone or slices.Clone. If it never changes and need not be saved, tag it `cbor:\"-\"`", shared)
	}
	return nil
}

// SharedWith names the saved fields whose memory two games have in common, or returns "".
func (g *Game) SharedWith(other *Game) string {
	if g.State == nil || reflect.TypeOf(g.State) != reflect.TypeOf(other.State) {
		return ""
	}
	return joinSome(g.Form.Shared(g.State, other.State), ", ")
}

func validOnlyInCalls(t reflect.Type) string {
	if t == reflect.TypeFor[rooms.Member]() || t == reflect.TypeFor[rooms.Room]() {
		return fmt.Sprintf("holds a %s, which is valid only during a call: store a rooms.MemberID instead", t)
	}
	return ""
}

// dataBesideState returns the fields of the handler that are not saved, and are not tagged cbor:"-".
func (g *Game) dataBesideState() []string {
	w := handlerWalk{state: reflect.ValueOf(g.State), open: map[reflect.Type]bool{}}
	paths, _ := w.unsaved(reflect.ValueOf(g.Handler), "", true)
	return paths
}

// handlerWalk searches a handler, through what it embeds and what leads to its state.
type handlerWalk struct {
	state reflect.Value         // a pointer; invalid if there is no state
	open  map[reflect.Type]bool // the structs that enclose the current value
	depth int
}

// maxHandlerDepth ends the search for the state among named fields, which may lead to a large object such as a database's client.
const maxHandlerDepth = 8

func (w handlerWalk) isState(v reflect.Value) bool {
	return w.state.IsValid() && v.CanAddr() && v.UnsafeAddr() == w.state.Pointer() && v.Type().ConvertibleTo(w.state.Type().Elem())
}

// unsaved returns the paths of the data in v, and whether v leads to the state. A value that is neither embedded nor on
// the way to the state is named as a whole.
func (w handlerWalk) unsaved(v reflect.Value, path string, embedded bool) (paths []string, leads bool) {
	w.depth++
	whole := []string{cmp.Or(path, "its value")}
	switch t := v.Type(); {
	case w.isState(v):
		return nil, true
	case gotype.Indirect(t).Size() == 0, w.open[t] && embedded:
		return nil, false
	case t.Kind() == reflect.Func && path == "":
		return nil, false
	case w.open[t], !embedded && w.depth > maxHandlerDepth:
		return whole, false
	case (t.Kind() == reflect.Pointer || t.Kind() == reflect.Interface) && !v.IsNil():
		paths, leads = w.unsaved(v.Elem(), path, embedded)
	case t.Kind() == reflect.Struct:
		paths, leads = w.unsavedFields(v, path)
	default:
		return whole, false
	}
	if !leads && !embedded {
		return whole, false
	}
	return paths, leads
}

func (w handlerWalk) unsavedFields(v reflect.Value, path string) (paths []string, leads bool) {
	w.open[v.Type()] = true
	defer delete(w.open, v.Type())
	for f, field := range v.Fields() {
		if codec.MayBeLost(v.Type(), f) {
			continue
		}
		inner, toState := w.unsaved(field, strings.TrimPrefix(path+"."+f.Name, "."), f.Anonymous)
		paths, leads = append(paths, inner...), leads || toState
	}
	return paths, leads
}

func joinSome(texts []string, separator string) string {
	if more := len(texts) - maxNamedFields; more > 0 {
		texts = append(texts[:maxNamedFields:maxNamedFields], fmt.Sprintf("and %d more", more))
	}
	return strings.Join(texts, separator)
}
