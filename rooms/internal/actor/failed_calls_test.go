package actor

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/poison"
)

// live lets time pass as a host would: it stores the room, and restarts it after each failure. It returns
// when those were.
func (j *journaled) live(d time.Duration) (failures []time.Duration) {
	j.t.Helper()
	for began := j.now; j.now.Sub(began) < d; {
		if j.sleep(250 * time.Millisecond); j.Failure() != nil {
			failures = append(failures, j.now.Sub(began).Truncate(time.Second))
			j.restart()
		}
		if j.keep(); j.Urgent() {
			j.checkpoint()
		}
	}
	return failures
}

// daily returns a room whose alarm sets itself again every second, and panics while *broken is set.
func daily(t *testing.T, d rooms.Durability, broken *bool) *journaled {
	s := &script{}
	s.timer = func(r rooms.Room, name string) {
		if *broken {
			panic("boom")
		}
		s.book.Text += "x"
		r.SetTimer(name, time.Second)
	}
	j := openJournaled(t, s, func(c *Config) { c.Kind.Durability = d })
	j.API().SetTimer("reset", time.Second)
	j.checkpoint()
	return j
}

func forDurabilities(t *testing.T, f func(*testing.T, rooms.Durability)) {
	t.Run("checkpoints", func(t *testing.T) { f(t, rooms.Checkpoint(time.Second)) })
	t.Run("journal", func(t *testing.T) { f(t, rooms.Journal()) })
}

func TestFailedTimerIsRetriedWithBackoff(t *testing.T) {
	forDurabilities(t, func(t *testing.T, d rooms.Durability) {
		broken := true
		j := daily(t, d, &broken)
		if got := fmt.Sprint(j.live(time.Minute)); got != "[1s 2s 6s 22s]" {
			t.Errorf("failures at %s, want pauses of 1, 4 and 16 s", got)
		}
		due := j.Needs().Alarm
		if l, err := InspectCheckpoint(j.body); err != nil || due.IsZero() || !l.Alarm.Equal(due) {
			t.Errorf("the room is due at %v, and when stored at %v (%v)", due, l.Alarm, err)
		}
		broken = false
		if j.live(40 * time.Second); len(j.s.book.Text) < 5 || j.Retry().Calls() != nil {
			t.Errorf("the timer has run %d times since, and %+v is left", len(j.s.book.Text), j.Retry().Calls())
		}
		j.replayed(true)
	})
}

func TestFailedCallEndsEarly(t *testing.T) {
	for name, tc := range map[string]struct {
		act  func(*journaled)
		runs bool
	}{
		"next build": {func(j *journaled) { j.cfg.Build = "v2"; j.stage, _ = j.replayed(false) }, true},
		"retry":      {func(j *journaled) { j.ResolveFailed(j.now, j.Retry().Calls().Calls[0].ID, false) }, true},
		"discard":    {func(j *journaled) { j.ResolveFailed(j.now, 0, true) }, false},
		"StopTimer":  {func(j *journaled) { j.API().StopTimer("reset") }, false},
	} {
		t.Run(name, func(t *testing.T) {
			broken := true
			j := daily(t, rooms.Journal(), &broken)
			j.live(30 * time.Second)
			broken = false
			tc.act(j)
			if j.live(time.Second); (j.s.book.Text != "") != tc.runs || j.Retry().Calls() != nil {
				t.Errorf("the timer has run %d times, and %+v is left", len(j.s.book.Text), j.Retry().Calls())
			}
		})
	}
}

// Each failure restarts the room, so they must become rare, whatever the timers are called.
func TestTimersThatAllFailArePaced(t *testing.T) {
	forDurabilities(t, func(t *testing.T, d rooms.Durability) {
		broken, ran := true, map[string]int{}
		j := openJournaled(t, &script{timer: func(_ rooms.Room, name string) {
			if broken {
				panic("boom")
			}
			ran[name]++
		}}, func(c *Config) { c.Kind.Durability = d })
		for i := range 100 {
			j.API().SetTimer(fmt.Sprint(i), time.Duration(i)*time.Second)
		}
		j.checkpoint()
		if got := j.live(100 * time.Second); len(got) > 10 {
			t.Errorf("failures at %v, want at most 10", got)
		}
		broken = false
		if j.live(3 * time.Minute); len(ran) != 100 || slices.Max(slices.Collect(maps.Values(ran))) != 1 {
			t.Errorf("after the fix, %d of 100 timers have run: %v", len(ran), ran)
		}
	})
}

// 0.9.0 skipped such a timer permanently.
func TestTimerSkippedByAnOlderReleaseRunsAgain(t *testing.T) {
	forDurabilities(t, func(t *testing.T, d rooms.Durability) {
		j := daily(t, d, new(false))
		one, all := poison.OfCall(poison.Timer, 0, "reset", 0), poison.OfCall(poison.Timer, 0, "", 0)
		j.known = []poison.ID{one, one.FailedIn("v1"), all, all.FailedIn("v1")}
		j.stage, _ = j.replayed(false)
		if j.live(2 * time.Second); j.s.book.Text == "" {
			t.Error("the timer is still skipped")
		}
	})
}

func TestSpinningTimerIsSlowedDown(t *testing.T) {
	forDurabilities(t, func(t *testing.T, d rooms.Durability) {
		calls := 0
		j := openJournaled(t, &script{timer: func(r rooms.Room, name string) {
			calls++
			r.SetTimer(name, -time.Hour)
		}}, func(c *Config) { c.Kind.Durability = d })
		j.API().SetTimer("reset", 0)
		j.sleep(time.Second)
		if name, spins := j.Timers().Spinning(); calls != maxSpins+10 || !spins || name != "reset" {
			t.Errorf("%d calls in a second, want %d; reported: %q, %t", calls, maxSpins+10, name, spins)
		}
	})
}
