package actor

import (
	"bytes"
	"fmt"
	"reflect"
	"strings"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/panics"
	"github.com/limpet-games/limpet/rooms/internal/kind/gamedata"
	"github.com/limpet-games/limpet/rooms/internal/save/codec"
)

// savedState is the encoded state of a handler.
type savedState struct {
	cbor  rawState
	marks *codec.Marks // nil from older builds, which omitted zero values

	document any // in place of cbor, from an export
}

func (s savedState) missing() bool { return len(s.cbor) == 0 && s.document == nil }

func (s savedState) hasData() bool { return codec.HasData(s.cbor) || codec.DocumentHasData(s.document) }

// rawState is a state encoded as CBOR. After decoding, it aliases the input.
type rawState []byte

// MarshalCBOR implements cbor.Marshaler.
func (s rawState) MarshalCBOR() ([]byte, error) { return s, nil }

// UnmarshalCBOR implements cbor.Unmarshaler.
func (s *rawState) UnmarshalCBOR(b []byte) error {
	*s = b
	return nil
}

func (r *Room) encodeState() (s savedState, err error) {
	if r.game.state == nil {
		return s, nil
	}
	defer catch(&err)
	b, marks, err := r.game.form.Append(nil, r.game.state)
	return savedState{cbor: b, marks: &marks}, err
}

// restoreState fills in the handler's state. Fields that are missing from the
// checkpoint keep the values from New.
func (r *Room) restoreState(s savedState) error { return r.game.readState(s, nil) }

// readState is like restoreState, for a state of any build. Its errors are those of gamedata.Decode.
func (g *game) readState(s savedState, obsolete []string) (err error) {
	if g.state == nil || s.missing() {
		return nil
	}
	defer catch(&err)
	if s.marks == nil { // a missing map may have been omitted because it was empty
		empty(reflect.ValueOf(g.state).Elem())
	}
	return gamedata.Decode(stateSource{s, g.form.Form}, g.state, stateName, obsolete)
}

// stateName begins the names of the state's fields in rooms.Kind.Obsolete.
const stateName = "State"

// stateSource is a state with the form of the value that it is decoded into.
type stateSource struct {
	savedState
	form codec.Form
}

// DecodeInto implements gamedata.Source.
func (s stateSource) DecodeInto(v any) (unread []string, err error) {
	seen := map[string]bool{}
	lost := func(path string) {
		if !seen[path] {
			seen[path], unread = true, append(unread, strings.TrimPrefix(path, stateName))
		}
	}
	if s.document != nil {
		err = s.form.RestoreDocument(s.document, v, lost)
	} else {
		err = s.form.Restore(s.cbor, s.marks, v, lost)
	}
	return unread, err
}

// empty clears the maps and slices that New filled, so that deleted entries
// stay deleted.
func empty(v reflect.Value) {
	switch v.Kind() {
	case reflect.Map:
		if v.Len() > 0 {
			v.Set(reflect.MakeMap(v.Type()))
		}
	case reflect.Slice:
		if v.Len() > 0 {
			v.SetZero()
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if v.Type().Field(i).IsExported() {
				empty(v.Field(i))
			}
		}
	}
}

// CheckState verifies that the state in a checkpoint body survives a round trip
// through a new handler.
func CheckState(kind rooms.Kind, body []byte) error {
	var s saved
	if err := decMode.Unmarshal(body, &s); err != nil {
		return fmt.Errorf("decode checkpoint: %w", err)
	}
	var r Room
	if err := r.game.make(kind); err != nil {
		return err
	}
	if err := r.restoreState(savedState{cbor: s.State, marks: s.Marks}); err != nil {
		return fmt.Errorf("restore state: %w", err)
	}
	again, err := r.encodeState()
	if err != nil {
		return fmt.Errorf("encode restored state: %w", err)
	}
	if !bytes.Equal(again.cbor, s.State) {
		return fmt.Errorf("restored state differs from the one saved: %d bytes of CBOR, was %d", len(again.cbor), len(s.State))
	}
	return nil
}

// catch converts a panic in the state's own methods to an error.
func catch(err *error) {
	if v := recover(); v != nil {
		*err = panics.New(v)
	}
}
