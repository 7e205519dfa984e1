package lag

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/rooms/internal/engine/watchdog"
)

// lease was last without its grant until the given time.
type lease struct{ valid time.Time }

func (l *lease) LastLapse() (lapsed, valid time.Time) { return time.Time{}, l.valid }

func TestInstanceLearnsOnceOfAStandstillInItsTime(t *testing.T) {
	w, began := New(nil, nil, nil), time.Now()
	var room, later Steps
	w.Beat(began, watchdog.Interval)
	woke := began.Add(5 * time.Second)
	if from, stood := w.Standstill(&room, began, woke); !stood || !from.Equal(began) {
		t.Fatalf("the room finds %t, from %v", stood, from)
	}
	next := woke.Add(time.Millisecond)
	if _, stood := w.Standstill(&room, began, next); stood {
		t.Error("it is told again")
	}
	if _, stood := w.Standstill(&later, next, next); stood {
		t.Error("an instance that has begun afterwards is told")
	}
}

func TestStepsBackToBackCountTogetherWithoutALapseOfTheLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l lease
		var s Steps
		w := New(nil, &l, new(history.Stalls))
		const took = history.LagThreshold * 2 / 3
		step := func(after time.Duration) time.Duration {
			time.Sleep(after)
			began := time.Now()
			time.Sleep(took)
			from, to, _ := w.EndStep(&s, began)
			return to.Sub(from)
		}
		if first, apart, together := step(time.Second), step(time.Second), step(0); first != 0 || apart != 0 || together != 2*took {
			t.Errorf("delays of %v, %v and %v", first, apart, together)
		}
		l.valid = time.Now()
		if got := step(0); got != took {
			t.Errorf("a delay of %v after a lapse", got)
		}
	})
}
