package actor

import (
	"bytes"

	"github.com/limpet-games/limpet/rooms/internal/save/codec"
)

// Until a state version is confirmed, saved.State is in the previous one, so that the previous build can read it.
//
// Invariant: if Upgrade would not turn that into the room's state again, the checkpoint also has the state itself. So does a
// journal's result. A build that has its version reads it instead, and any other reports what it loses.

// newerKey is the key of saved.Newer.
const newerKey = 140

// newerState is a state whose version is not confirmed. It is part of the checkpoint format.
type newerState struct {
	Version uint32       `cbor:"1,keyasint"`
	State   rawState     `cbor:"2,keyasint"`
	Marks   *codec.Marks `cbor:"3,keyasint"`
	Only    []string     `cbor:"4,keyasint,omitempty"` // names what the way to saved.State and back changes
}

// encodeNewer returns saved.Newer for a state that is saved in the given version. It counts as a call of the handler.
func (r *Room) encodeNewer(version uint32) (_ *newerState, err error) {
	k := r.cfg.Kind
	if version == k.StateVersion || r.game.state == nil {
		return nil, nil
	}
	defer func(was bool) { r.readOnly = was }(r.readOnly)
	r.readOnly = true
	r.enter(nil, 0)
	defer r.guard()
	own, err := r.encodeState()
	if err != nil {
		return nil, err
	}
	older, err := r.encodeOlder(version)
	if err != nil {
		return nil, err
	}
	newer := &newerState{Version: k.StateVersion, State: own.cbor, Marks: own.marks}
	switch again, err := r.upgraded(older.savedState, version); {
	case err != nil: // the rehearsal reports it
		newer.Only = []string{stateName}
	case bytes.Equal(own.cbor, again.cbor) && own.marks.Equal(*again.marks):
		return nil, nil
	default:
		newer.Only = r.game.form.Losses(own.cbor, again.cbor, older.form)
	}
	return newer, nil
}

// upgraded returns the state that a room has after it has loaded one of an older version.
func (r *Room) upgraded(older savedState, version uint32) (savedState, error) {
	draft, _, err := draftOf(r.cfg.Kind, older, version) // what is lost shows in the result
	if err != nil {
		return savedState{}, err
	}
	return (&Room{game: draft.game}).encodeState()
}

// stateFor returns the state that a build with the state version have reads, and its version. stored is that of s.State.
// missed names the data that is only in a newer state.
func (s *saved) stateFor(have, stored uint32) (_ savedState, version uint32, missed []string) {
	if n := s.Newer; n != nil {
		if n.Version <= have {
			return savedState{cbor: n.State, marks: n.Marks}, n.Version, nil
		}
		missed = n.Only
	}
	return savedState{cbor: s.State, marks: s.Marks}, stored, missed
}
