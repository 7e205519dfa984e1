package game

import (
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

func TestThreeInALineWin(t *testing.T) {
	rt := roomtest.New(t, Kind())
	ann, bob := rt.Join("ann", nil), rt.Join("bob", nil)
	if bob.Input(Move{4}); bob.Failed() == nil {
		t.Error("bob has moved out of turn")
	}
	for _, cell := range []int{0, 1, 2} {
		ann.Input(Move{cell})
		rt.Crash() // nothing is lost
		bob.Input(Move{cell + 3})
	}
	var seen State
	if bob.Sees(&seen); seen.Winner != ann.ID() || seen.Players[0].Wins != 1 || seen.Cells[5] != 0 {
		t.Errorf("bob sees %+v", seen)
	}
	rt.Advance(4 * time.Second)
	if bob.Sees(&seen); seen.Turn != bob.ID() || seen.Cells != [9]rooms.MemberID{} {
		t.Errorf("in the next game bob sees %+v", seen)
	}
}

func TestPlayerReturnsAfterDays(t *testing.T) {
	w := roomtest.NewWorld(t, Kind())
	ann, bob := w.Join("mygame", "ann", nil), w.Join("mygame", "bob", nil)
	ann.Input(Move{4})
	ann.StepAway()
	bob.StepAway()
	w.Advance(3 * 24 * time.Hour)
	back := w.Join(bob.Room().ID(), "bob", nil)
	var seen State
	if back.Sees(&seen); seen.Turn != back.ID() || seen.Cells[4] != ann.ID() {
		t.Errorf("bob sees %+v", seen)
	}
}
