package game

import (
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

func TestOutageCostsNobodyTime(t *testing.T) {
	for _, left := range []time.Duration{time.Millisecond, 7 * time.Second, startTime} {
		for _, down := range []time.Duration{0, 10 * time.Second, time.Hour} {
			for _, movesDuring := range []bool{false, true} {
				rt := roomtest.New(t, BlitzKind())
				ann := rt.Join("ann", nil)
				rt.Join("bob", nil)
				rt.Advance(startTime - left)
				if movesDuring {
					rt.CrashFor(down, func() { ann.Input(EndTurn{}) })
				} else {
					rt.CrashFor(down, nil)
					ann.Input(EndTurn{})
				}
				rt.CrashFor(down, nil)
				s := roomtest.State[Blitz](rt)
				if !s.Running || s.Left[0] != left+increment || s.Ends.Sub(rt.Now()) != startTime {
					t.Errorf("with %s left, down for %s, a move meanwhile %t: %+v at %s", left, down, movesDuring, s, rt.Now())
				}
			}
		}
	}
}

func TestClockRunsWhilePlayersAreAway(t *testing.T) {
	w := roomtest.NewWorld(t, BlitzKind())
	ann, bob := w.Join("blitz/one", "ann", nil), w.Join("blitz/one", "bob", nil)
	rt := ann.Room()
	ann.Input(EndTurn{})
	ann.StepAway()
	bob.StepAway()
	w.Advance(startTime + time.Second)
	w.Join("blitz/one", "bob", nil).Input(EndTurn{})
	rt.CrashFor(time.Minute, nil)
	if s := roomtest.State[Blitz](rt); s.Running || s.Winner != ann.ID() || s.Left[1] != 0 {
		t.Errorf("got %+v, want that ann has won on time", s)
	}
}

func TestFuzzClock(t *testing.T) {
	roomtest.Fuzz(t, roomtest.Game{Kinds: []rooms.Kind{BlitzKind()}})
}
