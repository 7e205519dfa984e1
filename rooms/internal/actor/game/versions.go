package game

import (
	"bytes"
	"fmt"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/kind/gamedata"
)

// Downgrades reports whether a kind can encode its state in the previous state
// version.
func Downgrades(k rooms.Kind) (can bool) {
	defer func() { can = recover() == nil && can }() // a panic in New is reported elsewhere
	if k.StateVersion == 0 {
		return false
	}
	_, can = k.New().(rooms.Downgrader)
	return can
}

// CheckOlder verifies that the room's state can be downgraded to the previous
// version and upgraded again. It returns nil if the kind does not support
// downgrades.
func (g *Game) CheckOlder() error {
	k := g.kind
	if _, can := g.Handler.(rooms.Downgrader); !can || k.StateVersion == 0 || g.State == nil {
		return nil
	}
	s, err := g.encodeOlder(k.StateVersion - 1)
	if err != nil {
		return err
	}
	if _, err := g.upgraded(s.State, k.StateVersion-1); err != nil {
		return fmt.Errorf("read state downgraded to version %d: %w", k.StateVersion-1, err)
	}
	return nil
}

// Load fills in the handler's state, calling Upgrade if the saved state
// has an older version. It returns what is lost.
func (g *Game) Load(k *rooms.Kind, s State, from uint32) (gamedata.Loss, error) {
	trial, lost, err := g.tryUpgrade(k, s, from)
	if trial != nil { // the room has its handler already
		err = trial.run(upgradeRun{game: g, carried: trial.carried, repeated: true}).err
	}
	return lost, err
}

// tryUpgrade is like Load. If that takes a call of Upgrade, it leaves g as it is, and returns the call on another handler.
func (g *Game) tryUpgrade(k *rooms.Kind, s State, from uint32) (_ *upgradeRun, lost gamedata.Loss, err error) {
	have := k.StateVersion
	if from > have {
		return nil, nil, fmt.Errorf("state version %d is newer than this build's %d", from, have)
	}
	if from == have || !Is[rooms.Upgrader](g.Handler) || g.State == nil || s.missing() {
		lost, err = gamedata.Split(g.readState(s, k.Obsolete))
		return nil, lost, explainDecodeError(err, from, have)
	}
	return (&upgrade{k, from, s, g.Form.Parts()}).convert()
}

// explainDecodeError adds a suggested fix to a decoding error.
func explainDecodeError(err error, from, have uint32) error {
	switch {
	case err == nil:
		return nil
	case from < have:
		return fmt.Errorf("decode state of version %d (this build has version %d and no Upgrade method): %w", from, have, err)
	default:
		return fmt.Errorf("decode state of version %d (this build has the same version; "+
			"if the type has changed, increase StateVersion and implement Upgrade): %w", have, err)
	}
}

// EncodeNewer returns the field Newer of a checkpoint whose state is saved in an older version.
func (g *Game) EncodeNewer(version uint32) (*checkpoint.NewerState, error) {
	own, err := g.Encode()
	if err != nil {
		return nil, err
	}
	older, err := g.encodeOlder(version)
	if err != nil {
		return nil, err
	}
	newer := &checkpoint.NewerState{Version: g.kind.StateVersion, State: own.cbor, Marks: own.marks}
	switch again, err := g.upgraded(older.State, version); {
	case err != nil: // the rehearsal reports it
		newer.Only = []string{StateName}
	case bytes.Equal(own.cbor, again.cbor) && own.marks.Equal(*again.marks):
		return nil, nil
	default:
		newer.Only = g.Form.Losses(own.cbor, again.cbor, older.form)
	}
	return newer, nil
}

// upgraded returns the state that a room has after it has loaded one of an older version.
func (g *Game) upgraded(older State, version uint32) (State, error) {
	draft, _, err := draftOf(g.kind, older, version) // what is lost shows in the result
	if err != nil {
		return State{}, err
	}
	return draft.game.Encode()
}
