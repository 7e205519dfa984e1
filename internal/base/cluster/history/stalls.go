package history

import (
	"sync"
	"time"
)

// MinPause is the shortest time for which a process must be held up to distrust what it measured meanwhile.
const MinPause = 50 * time.Millisecond

// Backlog is how long a process is assumed to catch up after a stall. One that is short of CPU stalls again before then.
const Backlog = 2 * time.Second

// Stalls notices when its process does not run, because it is stopped or gets no CPU. Everything else then seems slow to
// the process, and must not be blamed. A pause lasts at least MinPause, and a stall at least LagThreshold. The zero value
// is ready to use, and is safe for concurrent use.
type Stalls struct {
	mu              sync.Mutex
	due             time.Time // of the next Beat
	paused, stalled time.Time // when the last of each ended
}

// Beat must be called periodically, with the time until the next call. It returns when this call was due.
func (s *Stalls) Beat(now time.Time, next time.Duration) (due time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.paused, s.stalled = s.endsLocked(now)
	due, s.due = s.due, now.Add(next)
	if due.IsZero() {
		return now
	}
	return due
}

// Pause records a pause that was noticed otherwise.
func (s *Stalls) Pause(until time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.paused = Later(s.paused, until)
}

// Ends returns when the last pause and the last stall ended, or the zero time. It counts those that Beat has yet to see,
// and a stall's Backlog as a pause.
func (s *Stalls) Ends(now time.Time) (pause, stall time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch pause, stall = s.endsLocked(now); {
	case stall.IsZero():
		return pause, stall
	case now.Sub(stall) < Backlog:
		return now, stall
	}
	return Later(pause, stall.Add(Backlog)), stall
}

// Behind reports whether the process is stalled, or within the Backlog of a stall.
func (s *Stalls) Behind(now time.Time) bool {
	_, stall := s.Ends(now)
	return now.Sub(stall) < Backlog
}

func (s *Stalls) endsLocked(now time.Time) (pause, stall time.Time) {
	switch late := now.Sub(s.due); {
	case s.due.IsZero() || late < MinPause:
		return s.paused, s.stalled
	case late < LagThreshold:
		return Later(s.paused, now), s.stalled
	}
	return Later(s.paused, now), now
}

// Later returns the later of two times.
func Later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
