package timer

import (
	"slices"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/clock"
	"github.com/limpet-games/limpet/rooms/internal/actor/deadline"
	"github.com/limpet-games/limpet/rooms/internal/actor/parttest"
)

// bell is a handler with timers, and their Deliverer.
type bell struct{ rung []string }

func (b *bell) Timer(t checkpoint.Timer) { b.rung = append(b.rung, t.Name) }
func (*bell) CancelTimer(string)         {}

type timed struct{ rooms.Base }

func (timed) Timer(rooms.Room, string) {}

func open(t *testing.T) (*parttest.Bed, *Set, *bell) {
	b, to := parttest.New(t, rooms.Kind{}, timed{}), new(bell)
	return b, new(NewSet(b.Env, b.Calls, to)), to
}

func TestRestoredAlarmFiresAndCountsUntilThatIsStored(t *testing.T) {
	_, s, _ := open(t)
	s.SetTimer("later", time.Hour)
	if err := s.SetAlarm("wake", parttest.Start.Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	b, next, to := open(t)
	parttest.Copy(t, s, next)
	b.Pass(time.Minute)
	next.Fire()
	if n := next.Needs(); !slices.Equal(to.rung, []string{"wake"}) || n.Alarm != 0 || n.StoredAlarm == 0 {
		t.Errorf("fired %v, and needs %+v", to.rung, n)
	}
	b.Store()
	if n := next.Needs(); n.StoredAlarm != 0 {
		t.Errorf("after a save it needs %+v", n)
	}
}

func TestTimerOfAPauseGetsItsFullDuration(t *testing.T) {
	b, s, _ := open(t)
	b.Env.Clock.Hold = clock.Hold{Phase: clock.Paused, Limit: deadline.InstantOf(parttest.Start)}
	b.Pass(time.Second)
	s.SetTimer("turn", time.Minute)
	b.Pass(10 * time.Second)
	s.EndPause()
	if left := s.Due().Sub(b.Env.Clock.Now); left != time.Minute {
		t.Errorf("the timer has %v left", left)
	}
}
