package roomtest

import (
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/actor/call"
)

// callTimeout is how long a host waits for a call of the handler.
const callTimeout = time.Second

// stall simulates slow calls of the handler. It implements call.Watcher.
type stall struct {
	next    time.Duration // duration of the next call
	current time.Duration // duration of the current call
	late    time.Duration // total duration of the calls since the last event

	running *atomic.Bool // tells the watchdog of Fuzz that a call has not ended; nil in other tests
}

// Begin starts a call.
func (s *stall) Begin() {
	s.current, s.next = s.next, 0
	if s.running != nil {
		s.running.Store(true)
	}
}

// End ends a call, and reports whether it finished in time.
func (s *stall) End() bool {
	if s.running != nil {
		s.running.Store(false)
	}
	took := s.current
	s.current = 0
	s.late += min(took, callTimeout)
	return took < callTimeout
}

// Returned does nothing: a test sees errors as a member does.
func (*stall) Returned(call.Handler, string, error) {}

// Stall makes the next call of the handler take d of virtual time. That call is
// the next input, or else the next tick or timer. Ticks and timers
// that become due in the meantime run late, and if ticks are skipped, Tick
// receives a larger dt.
//
// If d is one second or more, the call times out, as on a host. The room then
// recovers as after [Room.Crash], but skips the input or call that timed out. A
// host handles a panic in the same way; in a test, a panic fails the test.
func (rt *Room) Stall(d time.Duration) {
	rt.t.Helper()
	if d >= callTimeout {
		rt.saveJournal()
	}
	rt.stall.next = d
}

// applyStall advances the clock by the duration of stalled calls, and restores
// the room if a call timed out.
func (rt *Room) applyStall() {
	rt.t.Helper()
	rt.w.now = rt.w.now.Add(rt.stall.late)
	rt.stall.late = 0
	if rt.actor.Failure() != call.ErrTimeout {
		return
	}
	if p, blamed := rt.actor.Calls().Poisoned(); blamed {
		rt.poisoned = append(rt.poisoned, p)
	}
	rt.restore()
}
