package engine

import (
	"runtime/pprof"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/timer"
)

// An idle room sleeps: it frees its buffers. Rooms fall asleep on whole seconds, so that they share a wake-up.
const (
	sleepAfter = 5 * time.Second  // of idleness, until a room sleeps
	shortPause = 10 * time.Second // a room stays awake for a deadline within this time
)

// roomTimer resumes the room at its next deadline. If that is far away, it fires after sleepAfter, so that the room can
// sleep.
type roomTimer struct {
	*timer.Timer
	due  time.Time   // zero if nothing is
	far  bool        // the timer is set to sleepAfter, not to due
	from int64       // if far, the second in which it was set
	rung atomic.Bool // it has fired, though perhaps for an earlier setting
}

// set is called after each step. It resets the timer only if necessary.
func (t *roomTimer) set(now, due time.Time, maySleep bool) {
	far := maySleep && (due.IsZero() || due.Sub(now) > shortPause)
	isSet := far == t.far && (far && t.from == now.Unix() || !far && due.Equal(t.due))
	if !isSet {
		switch t.rung.Store(false); {
		case far:
			t.from = now.Unix()
			t.Set(now, sleepAfter+untilWholeSecond(now))
		case due.IsZero():
			t.Stop()
		default:
			t.Set(now, due.Sub(now))
		}
	}
	t.due, t.far = due, far
}

func untilWholeSecond(now time.Time) time.Duration {
	return time.Second - time.Duration(now.Nanosecond())
}

// ring is called by the room's timer.
func (r *room) ring() {
	r.timer.rung.Store(true)
	r.box.resume()
}

// needsStep handles the timer of a room that has resumed, and reports whether the room has something to do.
func (r *room) needsStep() bool {
	t, woken := &r.timer, r.box.takeSignal()
	if !t.rung.Swap(false) {
		return woken
	}
	now, due, far := time.Now(), t.due, t.far
	t.due, t.far = time.Time{}, false
	switch {
	case far && !woken:
		r.sleep()
		t.set(now, due, false)
		return false
	case !far && !due.IsZero() && !now.Before(due):
		r.observeLateness(now, now.Sub(due))
	}
	return true
}

// sleep frees what only a step needs.
func (r *room) sleep() {
	r.in.batch, r.in.handled, r.in.internal, r.calls.labels = eventBatch{}, 0, nil, nil
	r.out.shrink()
	r.box.shrink()
	r.dropMemberList()
}

// awake precedes a step. It undoes sleep, and makes CPU profiles attribute the goroutine, and those that it starts, to the room.
func (r *room) awake() {
	if r.calls.labels == nil {
		r.calls.labels = pprof.WithLabels(r.ctx, pprof.Labels("kind", r.kind.Name, "room", string(r.id)))
		r.renewMemberList()
	}
	pprof.SetGoroutineLabels(r.calls.labels)
}

// kill ends the instance, even if it is asleep.
func (r *room) kill(why error) {
	r.cancel(why)
	r.box.wake()
}
