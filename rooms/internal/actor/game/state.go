package game

import (
	"bytes"
	"fmt"
	"reflect"
	"strings"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/kind/gamedata"
	"github.com/limpet-games/limpet/rooms/internal/save/codec"
)

// State is the encoded state of a handler.
type State struct {
	cbor  checkpoint.RawState
	marks *codec.Marks // nil from older builds, which omitted zero values

	document any // in place of cbor, from an export
}

func (s State) missing() bool { return len(s.cbor) == 0 && s.document == nil }

func (s State) hasData() bool { return codec.HasData(s.cbor) || codec.DocumentHasData(s.document) }

// Bytes returns the state as CBOR, or nil if the handler has none.
func (s State) Bytes() []byte { return s.cbor }

// Marks returns the marks that are stored with Bytes.
func (s State) Marks() *codec.Marks { return s.marks }

// StateIn returns the state in a checkpoint that a build with the state version have reads, and its version. stored is that of
// b.State. missed names the data that is only in a newer state.
func StateIn(b *checkpoint.Body, have, stored uint32) (_ State, version uint32, missed []string) {
	if n := b.Newer; n != nil {
		if n.Version <= have {
			return State{cbor: n.State, marks: n.Marks}, n.Version, nil
		}
		missed = n.Only
	}
	return State{cbor: b.State, marks: b.Marks}, stored, missed
}

// Encode encodes the handler's state in the kind's version.
func (g *Game) Encode() (s State, err error) {
	if g.State == nil {
		return s, nil
	}
	defer catch(&err)
	b, marks, err := g.Form.Append(nil, g.State)
	return State{cbor: b, marks: &marks}, err
}

// Append appends the state in the given version to b. It encodes only the rows that have changed since the last time.
func (g *Game) Append(b *bytes.Buffer, version uint32) (marks codec.Marks, err error) {
	if version != g.kind.StateVersion {
		old, err := g.encodeOlder(version)
		if err != nil {
			return marks, err
		}
		b.Write(old.cbor)
		return *old.marks, nil
	}
	defer catch(&err)
	all, marks, err := g.Form.Save(b.AvailableBuffer(), g.State)
	b.Write(all)
	return marks, err
}

// Plain returns the handler's saved state as generic maps, slices and scalars, or nil if it has none.
func (g *Game) Plain() (any, error) {
	s, err := g.Encode()
	if err != nil || len(s.cbor) == 0 {
		return nil, err
	}
	return codec.Plain(s.cbor), nil
}

// CheckEncoding returns an error if the state cannot be encoded.
func (g *Game) CheckEncoding() error {
	_, err := g.Encode()
	return err
}

// Restore fills in the handler's state. Fields that are missing from the
// checkpoint keep the values from New.
func (g *Game) Restore(s State) error { return g.readState(s, nil) }

// readState is like Restore, for a state of any build. Its errors are those of gamedata.Decode.
func (g *Game) readState(s State, obsolete []string) (err error) {
	if g.State == nil || s.missing() {
		return nil
	}
	defer catch(&err)
	if t, isTable := g.table(); isTable {
		return g.readTable(t, s, obsolete)
	}
	if s.marks == nil { // a missing map may have been omitted because it was empty
		empty(reflect.ValueOf(g.State).Elem())
	}
	return gamedata.Decode(stateSource{s, g.Form.Form}, g.State, StateName, obsolete)
}

// StateName begins the names of the state's fields in rooms.Kind.Obsolete.
const StateName = "State"

// stateSource is a state with the form of the value that it is decoded into.
type stateSource struct {
	State
	form codec.Form
}

// DecodeInto implements gamedata.Source.
func (s stateSource) DecodeInto(v any) (unread []string, err error) {
	seen := map[string]bool{}
	lost := func(path string) {
		if !seen[path] {
			seen[path], unread = true, append(unread, strings.TrimPrefix(path, StateName))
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
	var s checkpoint.Body
	if err := codec.Decoding.Unmarshal(body, &s); err != nil {
		return fmt.Errorf("decode checkpoint: %w", err)
	}
	var g Game
	if err := g.Make(&kind); err != nil {
		return err
	}
	if err := g.Restore(State{cbor: s.State, marks: s.Marks}); err != nil {
		return fmt.Errorf("restore state: %w", err)
	}
	again, err := g.Encode()
	if err != nil {
		return fmt.Errorf("encode restored state: %w", err)
	}
	if !bytes.Equal(again.cbor, s.State) {
		return fmt.Errorf("restored state differs from the one saved: %d bytes of CBOR, was %d", len(again.cbor), len(s.State))
	}
	return nil
}

// Equals reports whether the handler's state is the one that this build would load from s, which has the given version.
// lost receives what this build has no place for.
func (g *Game) Equals(s State, version uint32, lost *Losses) (same bool, err error) {
	defer catch(&err)
	if version != g.kind.StateVersion { // s may be a downgrade, which has lost something
		if own, err := g.encodeOlder(version); err == nil && bytes.Equal(own.cbor, s.cbor) {
			return true, nil
		}
	}
	draft, unread, err := draftOf(g.kind, s, version)
	lost.Add(g.kind, unread...)
	if err != nil {
		return false, err
	}
	other := &draft.game
	same, err = equalStates(g, other)
	if h, shares := g.Handler.(rooms.Sharer); shares && !same { // Shared may fill a part of the state, at any time
		h.Shared()
		if own, err := g.Encode(); err == nil && bytes.Equal(own.cbor, s.cbor) {
			return true, nil
		}
		other.Handler.(rooms.Sharer).Shared()
		return equalStates(g, other)
	}
	return same, err
}

func equalStates(a, b *Game) (bool, error) {
	x, err := a.Encode()
	if err != nil {
		return false, err
	}
	y, err := b.Encode()
	return err == nil && bytes.Equal(x.cbor, y.cbor), err
}
