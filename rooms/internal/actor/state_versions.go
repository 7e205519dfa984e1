package actor

import (
	"fmt"
	"reflect"
	"slices"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/codec"
	"github.com/limpet-games/limpet/rooms/internal/gamedata"
)

// encodeOlder encodes the state in an older state version.
func (r *Room) encodeOlder(version uint32) (s savedState, err error) {
	d, can := r.game.handler.(rooms.Downgrader)
	if !can || r.game.state == nil {
		return s, fmt.Errorf("handler of kind %s cannot downgrade its state to version %d", r.cfg.Kind.Name, version)
	}
	defer catch(&err)
	old, err := d.Downgrade(version)
	if err != nil {
		return s, fmt.Errorf("downgrade state to version %d: %w", version, err)
	}
	v := reflect.ValueOf(old)
	if !v.IsValid() || v.Kind() == reflect.Pointer && v.IsNil() { // the previous build starts from the result of its New
		return savedState{cbor: rawState{0xf6}, marks: &codec.Marks{}}, nil
	}
	if v.Kind() != reflect.Pointer {
		p := reflect.New(v.Type())
		p.Elem().Set(v)
		old = p.Interface()
	}
	b, marks, err := codec.FormOf(old).Append(nil, old)
	return savedState{cbor: b, marks: &marks}, err
}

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
	if _, err := r.upgraded(s, k.StateVersion-1); err != nil {
		return fmt.Errorf("read state downgraded to version %d: %w", k.StateVersion-1, err)
	}
	return nil
}

// upgradeState fills in the handler's state, calling Upgrade if the saved state
// has an older version. It returns what the handler has not read.
func (g *game) upgradeState(k *rooms.Kind, s savedState, from uint32) (lost gamedata.Loss, err error) {
	have := k.StateVersion
	if from > have {
		return nil, fmt.Errorf("state version %d is newer than this build's %d", from, have)
	}
	u, ok := g.handler.(rooms.Upgrader)
	if from == have || !ok || g.state == nil || s.missing() {
		lost, err = gamedata.Split(g.readState(s, k.Obsolete))
		return lost, explainDecodeError(err, from, have)
	}
	defer catch(&err)
	older := olderState{savedState: s, obsolete: k.Obsolete}
	if s.hasData() {
		older.unread.Add(stateName, k.Obsolete)
	}
	if err := u.Upgrade(from, older.decode); err != nil {
		return nil, fmt.Errorf("upgrade state of version %d to %d: %w", from, have, err)
	}
	return older.unread, nil
}

// olderState is a state for Upgrade, which may decode it several times, into different types.
type olderState struct {
	savedState
	obsolete []string
	unread   gamedata.Loss // by every call of decode so far
}

func (s *olderState) decode(into any) error {
	if v := reflect.ValueOf(into); v.Kind() != reflect.Pointer || v.IsNil() {
		return fmt.Errorf("decode state into a %T: want a non-nil pointer", into)
	}
	unread, err := gamedata.Split(gamedata.Decode(stateSource{s.savedState, codec.FormOf(into)}, into, stateName, s.obsolete))
	if err != nil {
		return err
	}
	before := s.unread
	s.unread = nil
	for _, name := range slices.Concat(before, unread) {
		if gamedata.Covers(before, name) && gamedata.Covers(unread, name) {
			s.unread.Add(name, nil)
		}
	}
	return nil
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
