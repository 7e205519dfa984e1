package actor

import (
	"time"

	"github.com/limpet-games/limpet/rooms/internal/actor/deadline"
	"github.com/limpet-games/limpet/rooms/internal/actor/journal"
	"github.com/limpet-games/limpet/rooms/internal/actor/lifetime"
	"github.com/limpet-games/limpet/rooms/internal/actor/part"
)

// Tick runs everything that is due: expiry of grace periods and reservations, timers, and ticks.
func (r *Room) Tick(now time.Time) {
	e := &r.env
	if !r.beginEvent(now) {
		return
	}
	r.eachPart(nil, part.Part.Tick)
	if r.lifetime.Rests() {
		if at := r.Needs().Alarm; !at.IsZero() && !at.After(e.Clock.Wall) {
			r.Rest(now, false)
		}
	}
	if e.Clock.Paused() || r.lifetime.Rests() {
		return
	}
	r.calls.AdvanceCooldowns()
	r.outage.Pulse()
	if e.Commit.Journaling() {
		r.tickRecorded()
		return
	}
	r.expire()
	if !e.Ticks.On {
		if r.timers.Delay() == 0 || r.timerDue() {
			r.runTimers()
		}
		return
	}
	for n := 0; e.Runs() && !e.Ticks.Due.After(e.Clock.Now); n++ {
		if e.Ticks.SkipsAfter(n) {
			e.Ticks.Skip(e.Ticks.Overdue(e.Clock.Now))
			return
		}
		r.runNextTick(false)
	}
}

// tickRecorded implements Tick while the room is journaling.
func (r *Room) tickRecorded() {
	e := &r.env
	if !e.Ticks.On {
		graces := r.members.GraceEnds()
		if e.Runs() && (r.timerDue() || !graces.IsZero() && !graces.After(e.Clock.Wall)) {
			e.Record(journal.Entry{Kind: journal.Clock})
			r.expire()
			r.runTimers()
		}
		return
	}
	for n := 0; e.Runs() && !e.Ticks.Due.After(e.Clock.Wall); n++ {
		if e.Ticks.SkipsAfter(n) {
			overdue := e.Ticks.Overdue(e.Clock.Wall)
			e.Write(journal.Entry{Kind: journal.Pass, Count: overdue})
			e.Ticks.Skip(overdue)
			return
		}
		r.runNextTick(true)
	}
}

// runNextTick runs the timers that are due, and one tick. recorded is set in a room that is journaling.
func (r *Room) runNextTick(recorded bool) {
	e := &r.env
	if recorded {
		e.Ticks.Reserved = e.Ticks.Count + 1
		e.Write(journal.Entry{Kind: journal.Reserve, Count: e.Ticks.Reserved})
		r.runCountedTick()
		return
	}
	dt := e.Ticks.Take()
	r.runTimers()
	if e.Runs() {
		e.Ticks.NoteRun()
		r.calls.Tick(dt)
	}
}

// runCountedTick runs a tick that the journal has at its scheduled time, after the grace periods and timers that are due.
func (r *Room) runCountedTick() {
	e := &r.env
	e.Clock.Now = deadline.NotBefore(e.Ticks.Due, e.Clock.Now)
	e.Trace(&journal.Entry{Kind: journal.Tick, Now: e.Clock.Now, Tick: e.Ticks.Count, Seq: e.Seq})
	dt := e.Ticks.Take()
	e.Ticks.Count++
	e.Ticks.NoteRun()
	r.expire()
	if e.Runs() {
		r.runTimers()
	}
	if e.Runs() {
		r.calls.Tick(dt)
	}
}

// runTimers fires the handler's timers that are due, and the deadlines of other parts, unless an outage holds them.
func (r *Room) runTimers() {
	if !r.env.Clock.HoldsTimers() {
		r.eachPart(nil, part.Part.Fire)
	}
}

// due returns the time of the first of those, or zero.
func (r *Room) due() (first time.Time) {
	r.eachPart(nil, func(p part.Part) { first = deadline.Earlier(first, p.Due()) })
	return first
}

// nextTimer returns when it may fire, or zero.
func (r *Room) nextTimer() time.Time {
	due := r.due()
	if due.IsZero() {
		return due
	}
	return due.Add(r.timers.Delay())
}

// timerDue reports whether that has come.
func (r *Room) timerDue() bool {
	at := r.nextTimer()
	return !at.IsZero() && !at.After(r.env.Clock.Wall)
}

// Rest makes ticks and timers wait, or go on. An alarm does not wait. No tick's dt includes the rest.
func (r *Room) Rest(now time.Time, rests bool) {
	switch {
	case rests == r.lifetime.Rests() || !r.passTo(now):
	case rests:
		r.lifetime.SetActivity(lifetime.Resting)
	default:
		r.lifetime.SetActivity(lifetime.Active)
		r.outage.EndRest()
	}
}

// Stalled tells the room that its host has stood still since the given time. Inputs may still be on their way. A host that
// keeps the room's events queued, and does not call Tick, calls it with now when it begins that, and before it continues.
func (r *Room) Stalled(now, since time.Time) {
	if c := &r.env.Clock; r.outage.NoticesStall() {
		seen := c.Now // before the room's time advances
		r.beginEvent(now)
		r.outage.Stall(c.RoomTime(since), seen, c.RoomTime(now))
	}
}

// Slept tells the room that the machine was suspended for at most d, which the monotonic clock does not count, and that the
// real time is now is. Timers may have expired meanwhile. Grace periods and ticks continue where they were, because no client
// could reconnect.
func (r *Room) Slept(now time.Time, d time.Duration, is time.Time) {
	if d = min(d, is.Sub(r.Clock(now))); d > 0 {
		r.env.Clock.Skip(d)
		r.env.Ticks.Shift(d)
		r.members.Slept(d)
	}
}
