package mailbox

import (
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/prefetch"
	"github.com/limpet-games/limpet/internal/base/sys/timer"
)

// An idle room sleeps: it frees its buffers. Rooms fall asleep on whole seconds, so that they share a wake-up.
const (
	SleepAfter = 5 * time.Second  // of idleness, until a room sleeps
	ShortPause = 10 * time.Second // a room stays awake for a deadline within this time
)

// Timer resumes a room at its next deadline. If that is far away, it fires after SleepAfter, so that the room can sleep.
// The room's loop owns it.
type Timer struct {
	timer *timer.Timer
	due   time.Time   // zero if nothing is
	from  int64       // if far, the second in which it was set
	far   bool        // the timer is set to SleepAfter, not to due
	rung  atomic.Bool // it has fired, though perhaps for an earlier setting
}

// Connect makes t ring b. clock may be nil.
func (b *Box[E, S]) Connect(t *Timer, clock *timer.Clock) {
	t.timer = clock.NewFunc(func() { b.Ring(t) })
}

// Set is called after each step, with the next deadline, which may be zero. It resets the timer only if necessary.
func (t *Timer) Set(now, due time.Time, maySleep bool) {
	far := maySleep && (due.IsZero() || due.Sub(now) > ShortPause)
	isSet := far == t.far && (far && t.from == now.Unix() || !far && due.Equal(t.due))
	if !isSet {
		t.rung.Store(false)
		switch {
		case far:
			t.from = now.Unix()
			t.timer.Set(now, SleepAfter+untilWholeSecond(now))
		case due.IsZero():
			t.timer.Stop()
		default:
			t.timer.Set(now, due.Sub(now))
		}
	}
	t.due, t.far = due, far
}

func untilWholeSecond(now time.Time) time.Duration {
	return time.Second - time.Duration(now.Nanosecond())
}

// Stop stops the timer of an instance that has ended.
func (t *Timer) Stop() { t.timer.Stop() }

// Prefetch loads the timer into the CPU's cache.
func (t *Timer) Prefetch() { prefetch.Value(t.timer) }

// Due returns the deadline that the timer waits for, or zero. near is false if the room is to sleep first.
func (t *Timer) Due() (due time.Time, near bool) { return t.due, !t.far && !t.due.IsZero() }

// Action is what a room that has resumed must do.
type Action uint8

// The actions.
const (
	Nothing Action = iota
	Sleep          // free its buffers; the timer is set for its deadline
	Step
	StepForTimer // take a step, because its deadline has come
)

// Resumed returns what a room that has resumed must do. woken is the result of [Box.TakeSignal]. For StepForTimer it also
// returns the time, and how late that is.
func (t *Timer) Resumed(woken bool) (_ Action, now time.Time, late time.Duration) {
	if !t.rung.Swap(false) {
		if woken {
			return Step, now, 0
		}
		return Nothing, now, 0
	}
	now, due, far := time.Now(), t.due, t.far
	t.due, t.far = time.Time{}, false
	switch {
	case far && !woken:
		t.Set(now, due, false)
		return Sleep, now, 0
	case !far && !due.IsZero() && !now.Before(due):
		return StepForTimer, now, now.Sub(due)
	}
	return Step, now, 0
}
