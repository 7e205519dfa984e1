package timer

import (
	"container/heap"
	"time"
)

// Timer fires once each time it is set. It is not safe for concurrent use.
type Timer struct {
	// Immutable.
	C       <-chan time.Time // receives the time when the timer fires; nil if it calls f
	f       func()
	clock   *shard // nil if it uses a Go timer
	runtime *time.Timer
	bell    chan time.Time // C; capacity 1

	at time.Duration // since clock.base; guarded by clock.mu, like i
	i  int           // index in clock.due, or notSet
}

const notSet = -1

// New returns a timer that is not set. With a nil clock it uses a Go timer.
func (c *Clock) New() *Timer {
	if c == nil {
		t := time.NewTimer(time.Hour)
		t.Stop()
		return &Timer{C: t.C, runtime: t}
	}
	bell := make(chan time.Time, 1)
	return &Timer{C: bell, clock: c.nextShard(), bell: bell, i: notSet}
}

// NewFunc is like New, for a timer that calls f. It must not block, nor use a timer of c. Set and Stop may be too late to prevent a call.
func (c *Clock) NewFunc(f func()) *Timer {
	if c == nil {
		t := time.AfterFunc(time.Hour, f)
		t.Stop()
		return &Timer{runtime: t}
	}
	return &Timer{f: f, clock: c.nextShard(), i: notSet}
}

// Set makes the timer fire d after now, which is the current time. It replaces any earlier setting.
func (t *Timer) Set(now time.Time, d time.Duration) {
	if t.clock == nil {
		t.runtime.Reset(d)
		return
	}
	t.clock.set(t, now.Sub(t.clock.base)+d)
}

// Stop prevents the timer from firing.
func (t *Timer) Stop() {
	if t.clock == nil {
		t.runtime.Stop()
		return
	}
	t.clock.stop(t)
}

// clear discards a value that was not received.
func (t *Timer) clear() {
	select {
	case <-t.bell:
	default:
	}
}

// timerHeap orders timers by time. It has a copy of each time, because reading a timer is a cache miss.
type timerHeap []entry

type entry struct {
	at    time.Duration
	timer *Timer
}

var _ heap.Interface = (*timerHeap)(nil)

func (q timerHeap) Len() int           { return len(q) }
func (q timerHeap) Less(i, j int) bool { return q[i].at < q[j].at }

func (q timerHeap) Swap(i, j int) {
	q[i], q[j] = q[j], q[i]
	q[i].timer.i, q[j].timer.i = i, j
}

// Push implements heap.Interface.
func (q *timerHeap) Push(x any) {
	a := x.(*Timer)
	a.i = len(*q)
	*q = append(*q, entry{a.at, a})
}

// Pop implements heap.Interface.
func (q *timerHeap) Pop() any {
	last := len(*q) - 1
	a := (*q)[last].timer
	(*q)[last] = entry{}
	*q = (*q)[:last]
	a.i = notSet
	return a
}
