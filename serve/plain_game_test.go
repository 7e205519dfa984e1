//go:build linux

package serve

import (
	"reflect"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

// plainEdits are harmless edits of a plain game. Each includes those before it.
var plainEdits = []string{
	1:  "add a field to an input",
	2:  "remove a field of the input, which pages keep sending",
	3:  "add a field to the state, which has no values yet",
	4:  "reorder the fields of both",
	5:  "add a kind",
	6:  "change a rule, and give the new field values",
	7:  "remove the input's newest field, and a field of the state that has no values",
	8:  "raise the tick rate",
	9:  "add another field to the input",
	10: "remove a field of the state that has values, and list it in Obsolete",
}

// These builds follow the last of plainEdits.
const (
	plainCareless = 11 + iota // drops stored values, seems to rename a field, and removes a kind
	plainAdvised              // the same, with the lines that its refusal has printed
)

// plainGame returns the game's kinds after some edits.
func plainGame(edits int) []rooms.Kind {
	type first struct{ Steps, Karma, Unused int }
	type wider struct{ Steps, Karma, Unused, Laps int }
	type reordered struct{ Laps, Unused, Karma, Steps int }
	type narrower struct{ Laps, Karma, Steps int }
	type Step struct{ DX int }
	var k rooms.Kind
	switch edits {
	case 0:
		type Step struct{ DX, At int }
		k = meadowOf[first, Step](edits)
	case 1:
		type Step struct{ DX, At, Pace int }
		k = meadowOf[first, Step](edits)
	case 2:
		type Step struct{ DX, Pace int }
		k = meadowOf[first, Step](edits)
	case 3:
		type Step struct{ DX, Pace int }
		k = meadowOf[wider, Step](edits)
	case 4, 5, 6:
		type Step struct{ Pace, DX int }
		k = meadowOf[reordered, Step](edits)
	case 7, 8:
		k = meadowOf[narrower, Step](edits)
	case 9:
		type Step struct{ DX, Hop int }
		k = meadowOf[narrower, Step](edits)
	case 10:
		type Step struct{ DX, Hop int }
		k = meadowOf[struct{ Laps, Steps int }, Step](edits)
	default:
		type Step struct{ DX, Turn int }
		k = meadowOf[struct{ Steps int }, Step](edits)
	}
	if edits >= 8 {
		k.TickRate = 30
	}
	if edits >= 10 {
		k.Obsolete = []string{"State.Karma"}
	}
	if edits == plainAdvised {
		k.Obsolete = append(k.Obsolete, "State.Laps", "Step.Hop")
	}
	if edits < 5 || edits >= plainCareless {
		return []rooms.Kind{k}
	}
	return []rooms.Kind{k, {Name: "inn", New: func() rooms.Handler { return rooms.Base{} }}}
}

type meadow[State any] struct {
	rooms.Base
	state State
}

func (m *meadow[State]) State() any                     { return &m.state }
func (m *meadow[State]) Tick(rooms.Room, time.Duration) {}

// add adds to a field of the state, if the build has it.
func (m *meadow[State]) add(field string, n int64) {
	if f := reflect.ValueOf(&m.state).Elem().FieldByName(field); f.IsValid() {
		f.SetInt(f.Int() + n)
	}
}

// Look asks for the state.
type Look struct{ Crash bool }

func meadowOf[State, Step any](edits int) rooms.Kind {
	reward := int64(1)
	if edits >= 6 {
		reward = 2
	}
	step := func(m *meadow[State], _ rooms.Room, _ rooms.Member, in Step) error {
		m.add("Steps", reflect.ValueOf(in).FieldByName("DX").Int())
		m.add("Karma", reward)
		m.add("Laps", reward-1)
		return nil
	}
	look := func(m *meadow[State], _ rooms.Room, _ rooms.Member, in Look) (State, error) {
		if in.Crash {
			panic("an old bug")
		}
		return m.state, nil
	}
	return rooms.Kind{Name: "meadow", TickRate: 10, New: func() rooms.Handler { return new(meadow[State]) },
		Routes: []rooms.Route{rooms.OnInput(step), rooms.OnRequest(look)}}
}
