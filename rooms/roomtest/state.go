package roomtest

import (
	"reflect"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/save/codec"
)

// encodedState is a handler's state at one moment, as a checkpoint would hold it.
type encodedState struct {
	cbor  []byte
	marks codec.Marks
	form  codec.Form
	typ   reflect.Type
}

// encodeState returns false if h has no state, or if it cannot be encoded, which the next checkpoint reports.
func encodeState(h rooms.Handler) (_ encodedState, ok bool) {
	stateful, saves := h.(rooms.Stateful)
	if !saves {
		return encodedState{}, false
	}
	defer func() { _ = recover() }() // of a marshaler
	state := stateful.State()
	form := codec.FormOf(state)
	cbor, marks, err := form.Append(nil, state)
	return encodedState{cbor, marks, form, reflect.TypeOf(state).Elem()}, err == nil
}

// checkRestorable fails the test, once, if a check finds that a load would not restore the state.
func (rt *Room) checkRestorable(check func() error) {
	rt.t.Helper()
	if rt.unrestorable || rt.actor.Failure() != nil { // a call that fails may leave anything behind
		return
	}
	if err := check(); err != nil {
		rt.unrestorable = true
		rt.t.Fatalf("room %s: %v", rt.id(), err)
	}
}
