package timer

import (
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/actor/call"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/deadline"
)

// A handler that sets a timer while Now stands still also derives its deadline from that Now, and compares later inputs with
// it. So such a timer gets its full duration after the pause, and Now stops short of that deadline until a timer fires. A
// Recoverer needs none of this, because it moves its deadlines itself.

// lateTimers holds such timers: at most one for each name, and maybe some that were stopped.
type lateTimers struct{ list []checkpoint.LateTimer }

func (s *Set) ownLate() *lateTimers {
	if s.late == nil {
		s.late, s.calls.Before = new(lateTimers), s.limitClock
	}
	return s.late
}

// Late returns the late timers, for a checkpoint.
func (s *Set) Late() []checkpoint.LateTimer {
	if s.late == nil {
		return nil
	}
	return s.late.list
}

// clockLag returns how much later than the handler believes a timer is due that it sets now.
func (s *Set) clockLag() time.Duration {
	if limit := s.env.Clock.Limit(); limit != 0 && !s.calls.Recovers() && s.calls.Phase() != call.Starting {
		return max(0, s.env.Clock.Now.Sub(limit.Time()))
	}
	return 0
}

// noteIfLate records a timer or alarm that is being set, if it is late.
func (s *Set) noteIfLate(name string, due time.Time) {
	lag, c := s.clockLag(), &s.env.Clock
	if lag == 0 {
		return
	}
	t := checkpoint.LateTimer{Name: name, Due: due.UnixNano(), Limit: max(c.Limit(), deadline.InstantOf(due.Add(-lag-time.Millisecond)))}
	if c.Paused() {
		t.SetAt = deadline.InstantOf(c.Now)
	}
	late := s.ownLate()
	late.list = append(slices.DeleteFunc(late.list, func(old checkpoint.LateTimer) bool { return old.Name == name }), t)
}

// indexOf returns the position of t among the pending timers, or -1.
func (s *Set) indexOf(t checkpoint.LateTimer) int {
	return slices.IndexFunc(s.pending, func(u checkpoint.Timer) bool { return u.Name == t.Name && u.Due == t.Due })
}

// limitClock sets the clock's limit for a call of the handler, within which its time must not change.
func (s *Set) limitClock() {
	s.late.list = slices.DeleteFunc(s.late.list, func(t checkpoint.LateTimer) bool { return s.indexOf(t) < 0 })
	var limit deadline.Instant
	for _, t := range s.late.list {
		limit = limit.Earlier(t.Limit)
	}
	s.env.Clock.TimerLimit = limit
}

// EndPause restarts the timers that were set during the pause.
func (s *Set) EndPause() {
	if s.late == nil {
		return
	}
	for n := range s.late.list {
		t := &s.late.list[n]
		if i := s.indexOf(*t); i >= 0 && t.SetAt != 0 {
			t.Due += int64(deadline.InstantOf(s.env.Clock.Now) - t.SetAt)
			s.pending[i].Due, t.SetAt = t.Due, 0
		}
	}
	slices.SortFunc(s.pending, compare)
}
