package game

import (
	"fmt"
	"reflect"
	"slices"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/save/codec"
)

// encodeOlder encodes the state in an older state version.
func (g *Game) encodeOlder(version uint32) (s olderState, err error) {
	d, can := g.Handler.(rooms.Downgrader)
	if !can || g.State == nil {
		return s, fmt.Errorf("handler of kind %s cannot downgrade its state to version %d", g.kind.Name, version)
	}
	defer catch(&err)
	if g.downgrades == nil {
		if g.downgrades, err = newDowngradeNotes(g.kind); err != nil {
			return s, err
		}
	}
	down := &downgrade{downgradeNotes: g.downgrades, game: g, call: func() (any, error) { return d.Downgrade(version) }}
	if s, err = down.encode(nil); err != nil {
		return s, fmt.Errorf("downgrade state to version %d: %w", version, err)
	}
	if down.result == nil {
		return s, nil
	}
	empty, absent := down.ignored(s)
	if len(empty) > 0 {
		s, err = down.encode(empty)
	}
	if err == nil && len(absent) > 0 {
		// The previous build may lack such a field, so it is left out if the way back restores it anyway.
		u := &upgrade{kind: g.kind, from: version, saved: s.State}
		if back := u.plain(); back != nil {
			absent = slices.DeleteFunc(absent, func(p codec.Part) bool {
				restored := p.In(back)
				return sameValue(p.Beside(g.State, restored), restored)
			})
		}
	}
	if err == nil && len(absent) > 0 {
		s, err = down.encode(slices.Concat(empty, absent))
	}
	return s, err
}

// Downgrade handles only what has changed. A field of the state that it does not read is saved along with its result, if that
// has the field with the same type and empty, or lacks it. Trials with other values in the field show whether it is read.

// olderState is a state in an older version.
type olderState struct {
	State
	form codec.Form // of the result of Downgrade; zero if that is nil
}

func sameValue(a, b codec.Value) bool { return a == b || !a.HasData && !b.HasData }

// plain returns the state that Upgrade makes if nothing is carried over, or nil if that fails.
func (u *upgrade) plain() any {
	var g Game
	if g.Make(u.kind) != nil {
		return nil
	}
	if Is[rooms.Upgrader](g.Handler) {
		if u.run(upgradeRun{game: &g, repeated: true}).err != nil {
			return nil
		}
	} else if _, err := u.carry(g.Form.Form, g.State); err != nil {
		return nil
	}
	return g.State
}

// downgradeNotes spares a room most trials, since it calls Downgrade for each save.
type downgradeNotes struct {
	parts []codec.Part           // those that are not InRows
	fresh map[string]codec.Value // by path: what New makes
	reads map[string]bool        // by path: the result of the last trial
}

func newDowngradeNotes(k *rooms.Kind) (*downgradeNotes, error) {
	var g Game
	if err := g.Make(k); err != nil {
		return nil, err
	}
	n := &downgradeNotes{fresh: map[string]codec.Value{}, reads: map[string]bool{}}
	for _, p := range g.Form.Parts() {
		if !p.InRows {
			n.parts, n.fresh[p.Path] = append(n.parts, p), p.In(g.State)
		}
	}
	return n, nil
}

// downgrade converts one state.
type downgrade struct {
	*downgradeNotes
	game   *Game
	call   func() (any, error)
	result any // a pointer to what call has returned last, or nil
}

// encode calls Downgrade, and encodes its result with some parts of the state.
func (g *downgrade) encode(carried []codec.Part) (s olderState, err error) {
	defer catch(&err)
	if g.result, err = g.call(); err != nil {
		return s, err
	}
	switch v := reflect.ValueOf(g.result); {
	case !v.IsValid() || v.Kind() == reflect.Pointer && v.IsNil(): // the previous build starts from the result of its New
		g.result = nil
		return olderState{State: State{cbor: checkpoint.RawState{0xf6}, marks: &codec.Marks{}}}, nil
	case v.Kind() != reflect.Pointer:
		p := reflect.New(v.Type())
		p.Elem().Set(v)
		g.result = p.Interface()
	}
	s.form = codec.FormOf(g.result)
	b, marks, err := s.form.Merge(g.result, carried, g.game.State)
	s.State = State{cbor: b, marks: &marks}
	return s, err
}

// ignored returns the parts of the state that Downgrade does not read: those that are empty in its result s, and those that
// s lacks.
func (g *downgrade) ignored(s olderState) (empty, absent []codec.Part) {
	var open []codec.Part
	for _, p := range g.parts {
		reads, tried := g.reads[p.Path]
		switch old, match := s.form.Find(p); {
		case reads, match == codec.Changed:
		case match == codec.Same:
			if !old.Beside(g.result, codec.Value{}).HasData && p.Beside(g.game.State, codec.Value{}).HasData {
				open = append(open, p)
			}
		case sameValue(p.Beside(g.game.State, g.fresh[p.Path]), g.fresh[p.Path]): // a build that lacks it would miss nothing
		case tried:
			absent = append(absent, p)
		default:
			open = append(open, p)
		}
	}
	base := newBaseline(s.form, s.cbor, func() []byte { return g.try(nil, nil) })
	ignored := passing(open, func(parts []codec.Part) bool {
		return !slices.ContainsFunc(codec.Alterations, func(alter codec.Alteration) bool { return base.differs(g.try(parts, alter)) })
	})
	for _, p := range open {
		g.reads[p.Path] = !hasPart(ignored, p)
		switch _, match := s.form.Find(p); {
		case g.reads[p.Path]:
		case match == codec.Same:
			empty = append(empty, p)
		default:
			absent = append(absent, p)
		}
	}
	return empty, absent
}

// try returns the encoded result of Downgrade while some parts of the state are altered, or nil if that fails.
func (g *downgrade) try(parts []codec.Part, alter codec.Alteration) []byte {
	for _, p := range parts {
		defer p.Alter(g.game.State, alter)()
	}
	trial, err := g.encode(nil)
	if err != nil {
		return nil
	}
	return trial.cbor
}
