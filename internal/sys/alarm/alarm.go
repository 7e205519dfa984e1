package alarm

import (
	"container/heap"
	"time"
)

// Alarm is a timer that fires once each time it is set. It is not safe for concurrent use.
type Alarm struct {
	// Immutable.
	C     <-chan time.Time // receives the time when the alarm fires
	clock *Clock           // nil if the alarm uses timer
	timer *time.Timer
	bell  chan time.Time // C; capacity 1

	at time.Duration // since clock.base; guarded by clock.mu, like i
	i  int           // index in clock.due, or notSet
}

const notSet = -1

// New returns an alarm that is not set. With a nil clock it uses a Go timer.
func (c *Clock) New() *Alarm {
	if c == nil {
		t := time.NewTimer(time.Hour)
		t.Stop()
		return &Alarm{C: t.C, timer: t}
	}
	bell := make(chan time.Time, 1)
	return &Alarm{C: bell, clock: c, bell: bell, i: notSet}
}

// Set makes the alarm fire d after now, which is the current time. It replaces any earlier setting.
func (a *Alarm) Set(now time.Time, d time.Duration) {
	if a.clock == nil {
		// Never 0: expired timers crash goroutines of one synctest bubble under the race detector (Go 1.26).
		a.timer.Reset(max(1, d))
		return
	}
	a.clock.set(a, now.Sub(a.clock.base)+d)
}

// Stop prevents the alarm from firing.
func (a *Alarm) Stop() {
	if a.clock == nil {
		a.timer.Stop()
		return
	}
	a.clock.stop(a)
}

// clear discards a value that was not received.
func (a *Alarm) clear() {
	select {
	case <-a.bell:
	default:
	}
}

// alarmHeap orders alarms by time. It has a copy of each time, because reading an alarm is a cache miss.
type alarmHeap []entry

type entry struct {
	at    time.Duration
	alarm *Alarm
}

var _ heap.Interface = (*alarmHeap)(nil)

func (q alarmHeap) Len() int           { return len(q) }
func (q alarmHeap) Less(i, j int) bool { return q[i].at < q[j].at }

func (q alarmHeap) Swap(i, j int) {
	q[i], q[j] = q[j], q[i]
	q[i].alarm.i, q[j].alarm.i = i, j
}

// Push implements heap.Interface.
func (q *alarmHeap) Push(x any) {
	a := x.(*Alarm)
	a.i = len(*q)
	*q = append(*q, entry{a.at, a})
}

// Pop implements heap.Interface.
func (q *alarmHeap) Pop() any {
	last := len(*q) - 1
	a := (*q)[last].alarm
	(*q)[last] = entry{}
	*q = (*q)[:last]
	a.i = notSet
	return a
}
