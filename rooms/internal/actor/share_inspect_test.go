package actor

import (
	"errors"
	"reflect"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/state/statesync"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// TestWhatToolsSee: who reads what all see, reads nobody's hand.
func TestWhatToolsSee(t *testing.T) {
	st, s := openInn(t, nil)
	s.input = func(_ rooms.Room, m rooms.Member, data []byte) { s.table.Round, s.table.Hand[m.ID()] = 3, string(data) }
	st.input(st.a, 1, 1, 1, "ace")
	st.sleep(time.Second)
	see := func(id wire.MemberID) map[string]any {
		t.Helper()
		state, err := st.SharedState(st.now, id)
		if err != nil {
			t.Fatal(err)
		}
		var c statesync.Client
		if err := c.Take(state); err != nil {
			t.Fatal(err)
		}
		return c.Tree()
	}
	all := map[string]any{"round": 3.0}
	for id, want := range map[wire.MemberID]map[string]any{
		0: all, 1: {"round": 3.0, "hand": "ace"}, 2: {"round": 3.0, "hand": nil},
	} {
		if got := see(id); !reflect.DeepEqual(got, want) {
			t.Errorf("member %d sees %v, want %v", id, got, want)
		}
	}
	if _, err := st.SharedState(st.now, 99); !errors.Is(err, ErrNoMember) {
		t.Errorf("a member that isn't there: %v", err)
	}
	if st.a.took(); len(st.Sync().Weights()) == 0 {
		t.Error("nothing is said of what the room has sent")
	}
	st.PortDown(st.now, st.a)
	st.PortDown(st.now, st.b)
	st.Share(st.now)
	if got := see(0); !reflect.DeepEqual(got, all) {
		t.Errorf("with nobody there: %v", got)
	}
}

func TestShowingIsNotBehindTheRoom(t *testing.T) {
	st, s := openInn(t, nil)
	s.input = func(rooms.Room, rooms.Member, []byte) { s.table.Round++ }
	for n := range wire.Input(3) { // faster than members are shown changes
		st.input(st.a, 1, 1, n+1, "next")
		state, err := st.SharedState(st.now, 0)
		var c statesync.Client
		if err := errors.Join(err, c.Take(state)); err != nil {
			t.Fatal(err)
		}
		if got := c.Tree()["round"]; got != float64(s.table.Round) {
			t.Errorf("round %v is shown in round %d", got, s.table.Round)
		}
	}
}
