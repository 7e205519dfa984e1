package watchdog

import (
	"sync"
	"sync/atomic"
	"time"
)

// minStandstill is how late the watchdog must be for rooms to treat the delay as an outage.
const minStandstill = 400 * time.Millisecond

// Standstill is a time in which the whole process did not run.
type Standstill struct{ From, To time.Time }

// Standstills detects them. Whoever runs first afterwards does, because a room's timer may fire before the watchdog's.
type Standstills struct {
	due  atomic.Pointer[time.Time] // of the watchdog's next round; nil if that is not known
	last atomic.Pointer[Standstill]

	mu    sync.Mutex  // serializes the recording of one
	woken *Standstill // the last for which Beat has returned true; owned by the watchdog
}

// Latest returns the last standstill, or nil.
func (s *Standstills) Latest(now time.Time) *Standstill {
	if due := s.due.Load(); due != nil && now.Sub(*due) >= minStandstill {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.due.Load() == due {
			s.last.Store(&Standstill{due.Add(-Interval), now})
			s.due.CompareAndSwap(due, nil)
		}
	}
	return s.last.Load()
}

// Beat is called by the watchdog, with the time until its next round. It reports whether there has been a standstill since the
// last call, for which the rooms must be woken.
func (s *Standstills) Beat(now time.Time, next time.Duration) (isNew bool) {
	last := s.Latest(now)
	s.due.Store(new(now.Add(next)))
	isNew, s.woken = last != s.woken, last
	return isNew
}
