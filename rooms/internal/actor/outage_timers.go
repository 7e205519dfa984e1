package actor

import (
	"slices"
	"time"
)

// A handler that sets a timer while Now stands still also derives its deadline from that Now, and compares later inputs with
// it. So such a timer gets its full duration after the pause, and Now stops short of that deadline until a timer fires. A
// Recoverer needs none of this, because it moves its deadlines itself.

// lateTimer is a timer or alarm that is due later than the handler believes. It is part of the checkpoint format.
type lateTimer struct {
	_     struct{} `cbor:",toarray"`
	Name  string
	Due   int64   // as in its timer
	Limit instant // at which Now stops; not before the Now at which it was set
	SetAt instant // if it was set during the current pause
}

// outageClock is what a room keeps about its time outside a wait.
type outageClock struct {
	pulsedAt instant
	late     []lateTimer // at most one for each name; may have some that were stopped
	limit    instant     // the earliest Limit when the handler's current call began, or 0
}

func (r outages) ownOutageClock() *outageClock {
	if r.outageClock == nil {
		r.outageClock = new(outageClock)
	}
	return r.outageClock
}

// clockLag returns how much later than the handler believes a timer is due that it sets now.
func (r outages) clockLag() time.Duration {
	if limit := r.nowLimit(); limit != 0 && !r.recovers() && !r.starting {
		return max(0, r.now.Sub(limit.time()))
	}
	return 0
}

// nowLimit returns the time at which Now stops, or 0.
func (r outages) nowLimit() (limit instant) {
	if r.outage != nil {
		limit = r.outage.Limit
	}
	if r.outageClock != nil {
		limit = limit.earlier(r.outageClock.limit)
	}
	return limit
}

// noteTimerSet records a timer or alarm if it is late.
func (r outages) noteTimerSet(name string, due time.Time) {
	lag := r.clockLag()
	if lag == 0 {
		return
	}
	t := lateTimer{Name: name, Due: due.UnixNano(), Limit: max(r.nowLimit(), instantOf(due.Add(-lag-time.Millisecond)))}
	if r.holdsTicks() {
		t.SetAt = instantOf(r.now)
	}
	c := r.ownOutageClock()
	c.late = append(slices.DeleteFunc(c.late, func(old lateTimer) bool { return old.Name == name }), t)
}

// indexIn returns the position of t among the pending timers, or -1.
func (t lateTimer) indexIn(timers []timer) int {
	return slices.IndexFunc(timers, func(u timer) bool { return u.Name == t.Name && u.Due == t.Due })
}

// beginCall sets the limit for a call of the handler, within which Now must not change. c may be nil.
func (c *outageClock) beginCall(timers []timer) {
	if c == nil {
		return
	}
	c.late, c.limit = slices.DeleteFunc(c.late, func(t lateTimer) bool { return t.indexIn(timers) < 0 }), 0
	for _, t := range c.late {
		c.limit = c.limit.earlier(t.Limit)
	}
}

// endPause restarts the timers that were set during the pause. c may be nil.
func (c *outageClock) endPause(now time.Time, timers []timer) {
	if c == nil {
		return
	}
	for n := range c.late {
		t := &c.late[n]
		if i := t.indexIn(timers); i >= 0 && t.SetAt != 0 {
			t.Due += int64(instantOf(now) - t.SetAt)
			timers[i].Due, t.SetAt = t.Due, 0
		}
	}
	slices.SortFunc(timers, timer.compare)
}

// catchUp lets Now advance before a timer fires, which must not seem early. c may be nil.
func (c *outageClock) catchUp() {
	if c != nil {
		c.late = nil
	}
}
