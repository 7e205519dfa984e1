package actor

import (
	"reflect"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/game"
)

type (
	oldVault struct{ Bags []struct{ Gold int } }
	newVault struct {
		Bags  []gemBag
		Notes map[string]int
	}
	gemBag struct{ Gold, Gems int }
)

type convertingHoarder struct{ upgradingHoarder[newVault] }

func (h *convertingHoarder) Downgrade(uint32) (any, error) {
	var old oldVault
	for _, b := range h.state.Bags {
		old.Bags = append(old.Bags, struct{ Gold int }{b.Gold})
	}
	return old, nil
}

func TestUnconfirmedStateIsLostOnlyToThePreviousBuild(t *testing.T) {
	for name, tt := range map[string]struct {
		state newVault
		twice bool
		lost  string
	}{
		"the old version holds it": {newVault{Bags: []gemBag{{Gold: 1}}}, false, ""},
		"an empty map":             {newVault{Notes: map[string]int{}}, true, ""},
		"new data":                 {newVault{[]gemBag{{1, 2}, {1, 3}}, map[string]int{"a": 1}}, true, "State.Bags.Gems, State.Notes"},
	} {
		next, err := rooms.Kind{Name: "hoard", StateVersion: 1, New: func() rooms.Handler {
			h := new(convertingHoarder)
			h.start = func(rooms.Room) { h.state = tt.state }
			return h
		}}.Checked()
		if err != nil {
			t.Fatal(err)
		}
		r, err := New(Config{Kind: &next, Room: "hoard/one", Writes: func() uint32 { return 0 }}, time.Now())
		if err != nil {
			t.Fatal(err)
		}
		body, _, err := r.Encoder().Encode()
		if err != nil {
			t.Fatal(err)
		}
		if s, err := checkpoint.Decode(body); err != nil || (s.Newer != nil) != tt.twice {
			t.Errorf("%s: the checkpoint is %+v, error %v", name, s, err)
		}
		var lost game.Losses
		if d, err := game.ReadDraft(&next, body, 0, &lost); err != nil || !reflect.DeepEqual(d.Game().State, &tt.state) || len(lost) > 0 {
			t.Errorf("%s: its own build reads another state; lost %q, error %v", name, lost, err)
		}
		previous := rooms.Kind{New: func() rooms.Handler { return new(hoarder[oldVault]) }}
		if _, err := game.ReadDraft(&previous, body, 0, &lost); err != nil || lost.String() != tt.lost {
			t.Errorf("%s: the previous build loses %q, error %v; want %q", name, lost, err, tt.lost)
		}
	}
}
