package engine

import (
	"errors"
	"time"

	"github.com/limpet-games/limpet/internal/sys/stack"
	"github.com/limpet-games/limpet/internal/sys/timer"
)

// An idle room sleeps: its goroutine exits, and the next wake-up starts a new one. So it holds neither a stack nor
// buffers. An input schedules an ack, so a room with active players stays awake.
const (
	sleepAfter = time.Second      // of idleness, until a room sleeps
	shortPause = 10 * time.Second // a room stays awake for a deadline within this time
)

// errAsleep ends the goroutine of a room that goes to sleep.
var errAsleep = errors.New("room is asleep")

// roomTimer wakes the loop at its next deadline. If that is far away, it fires after sleepAfter, so that the room can
// sleep.
type roomTimer struct {
	*timer.Timer
	due time.Time // zero if nothing is
	far bool      // the timer is set to sleepAfter, not to due
}

// set is called after each step. It resets the timer only if necessary.
func (t *roomTimer) set(now, due time.Time, maySleep bool) {
	far := maySleep && (due.IsZero() || due.Sub(now) > shortPause)
	switch {
	case far == t.far && (far || due.Equal(t.due)):
	case far:
		t.Set(now, sleepAfter)
	case due.IsZero():
		t.Stop()
	default:
		t.Set(now, due.Sub(now))
	}
	t.due, t.far = due, far
}

// rang handles the timer. It reports whether the room went to sleep.
func (r *room) rang(now time.Time) (asleep bool) {
	was := r.timer
	r.timer = roomTimer{Timer: was.Timer}
	if !was.far {
		r.observeLateness(now, now.Sub(was.due))
		return false
	}
	return r.sleep(was.due)
}

// sleepsEarly puts a room to sleep once a gateway has found it after a failover, and reports whether it has. The next room
// reuses its stack, which would otherwise be most of the memory that a failover allocates and scans.
func (r *room) sleepsEarly() bool {
	due := r.timer.due
	if !r.awaitsFailover() || !r.maySleep() || len(r.ports) == 0 || !due.Equal(r.save.stale) {
		return false
	}
	r.timer.Stop()
	r.timer = roomTimer{Timer: r.timer.Timer}
	if r.sleep(due) {
		return true
	}
	r.box.wake() // for a step that sets the timer again
	return false
}

// maySleep is false in an isolated kind, where a crash is attributed to its room by goroutine ID.
func (r *room) maySleep() bool { return r.calls.slot == nil }

// sleep suspends the room until its mailbox is woken or, unless it is zero, until due. If it returns true, the caller
// must not touch the room again.
func (r *room) sleep(due time.Time) bool {
	if r.ctx.Err() != nil { // the wake-up may have been consumed already
		return false
	}
	r.in.batch, r.in.handled, r.in.internal = eventBatch{}, 0, nil
	r.out.shrink()
	r.dropMemberList()
	var wake *time.Timer
	if !due.IsZero() {
		wake = time.AfterFunc(time.Until(due), r.box.wake)
	}
	if r.box.sleep(func() { r.prefetch(); stack.Grow(); r.awake(wake, due); r.serve() }) {
		return true
	}
	r.awake(wake, due)
	return false
}

// awake undoes sleep.
func (r *room) awake(wake *time.Timer, due time.Time) {
	if wake != nil && !wake.Stop() { // it has fired
		now := time.Now()
		r.observeLateness(now, now.Sub(due))
	}
	r.renewMemberList()
}

// kill ends the instance, even if it is asleep.
func (r *room) kill(why error) {
	r.cancel(why)
	r.box.wake()
}
