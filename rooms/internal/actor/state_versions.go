package actor

import (
	"fmt"

	"github.com/limpet-games/limpet/rooms"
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
func (r *Room) CheckOlder() error {
	k := r.cfg.Kind
	if _, can := r.game.handler.(rooms.Downgrader); !can || k.StateVersion == 0 || r.game.state == nil {
		return nil
	}
	s, err := r.encodeOlder(k.StateVersion - 1)
	if err != nil {
		return err
	}
	if _, err := r.upgraded(s.savedState, k.StateVersion-1); err != nil {
		return fmt.Errorf("read state downgraded to version %d: %w", k.StateVersion-1, err)
	}
	return nil
}

// upgradeState fills in the handler's state, calling Upgrade if the saved state
// has an older version. It returns what is lost.
func (g *game) upgradeState(k *rooms.Kind, s savedState, from uint32) (gamedata.Loss, error) {
	trial, lost, err := g.tryUpgrade(k, s, from)
	if trial != nil { // the room has its handler already
		err = trial.run(upgradeRun{game: g, carried: trial.carried, repeated: true}).err
	}
	return lost, err
}

// tryUpgrade is like upgradeState. If that takes a call of Upgrade, it leaves g as it is, and returns the call on another handler.
func (g *game) tryUpgrade(k *rooms.Kind, s savedState, from uint32) (_ *upgradeRun, lost gamedata.Loss, err error) {
	have := k.StateVersion
	if from > have {
		return nil, nil, fmt.Errorf("state version %d is newer than this build's %d", from, have)
	}
	if from == have || !is[rooms.Upgrader](g.handler) || g.state == nil || s.missing() {
		lost, err = gamedata.Split(g.readState(s, k.Obsolete))
		return nil, lost, explainDecodeError(err, from, have)
	}
	return (&upgrade{k, from, s, g.form.Parts()}).convert()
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
