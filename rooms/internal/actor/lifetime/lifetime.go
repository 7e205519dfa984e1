// Package lifetime decides how a room without members runs.
//
// An empty room runs for its EmptyAfter. Then it rests: ticks and timers wait, so that its messages and tasks come to an
// end, and the host can unload it.
//
// A lasting room is one whose EmptyAfter is too long to be cut short by a crash or a deploy. It stores when it ends, and
// until then requires a reminder, by which a host starts it again.
package lifetime

import (
	"math"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/deadline"
	"github.com/limpet-games/limpet/rooms/internal/actor/env"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
	"github.com/limpet-games/limpet/rooms/internal/actor/part"
	"github.com/limpet-games/limpet/rooms/internal/actor/transfer"
)

const (
	// offerWait is how long a room waits for the offer of the transfer that created it.
	offerWait = 10 * time.Second
	// lastingFrom is the EmptyAfter above which a room with ticks is lasting.
	lastingFrom = 5 * time.Minute
	// lastStay is the part of a lasting room's EmptyAfter that is left to the host. It is also how long the room runs
	// when a message or a command loads it afterwards.
	lastStay = 30 * time.Second
	// briefStay is the EmptyAfter of a room that has called UnloadSoon.
	briefStay = 3 * time.Second
	// endless is the EmptyAfter from which its end would overflow an instant.
	endless = 100 * 365 * 24 * time.Hour
)

// Special values of Part.runsUntil, which is 0 in a room that is not lasting.
const (
	always deadline.Instant = math.MaxInt64
	over   deadline.Instant = -1 // until the next member
)

// Activity is whether a room's time has effects.
type Activity uint8

// The values of Activity.
const (
	Active  Activity = iota
	Resting          // ticks and timers wait
)

// demand is what has been asked of an instance.
type demand uint8

const (
	unvisited demand = iota
	visited          // by a client, a message, a command or a lookup
	messaged         // and since TakeReceived, by another room or by a read
)

// Part is the part for a room's lifetime.
type Part struct {
	part.Base
	env     *env.Env
	members *member.Roster

	runsUntil deadline.Instant
	activity  Activity
	demand    demand
	soon      bool // see UnloadSoon
}

// New returns the part of a room that is active, and does not last yet.
func New(e *env.Env, members *member.Roster) Part { return Part{env: e, members: members} }

// InUse reports whether the part has duties.
func (p *Part) InUse() bool { return p.runsUntil != 0 }

func (p *Part) kindLasts() bool {
	after := p.env.Kind.EmptyAfter
	return after >= endless || after > lastingFrom && p.env.Ticks.On
}

// EmptyAfter returns how long the room runs after Needs.InUse has ended.
func (p *Part) EmptyAfter(unused bool) time.Duration {
	after := p.env.Kind.EmptyAfter
	if p.kindLasts() {
		after = lastStay
	}
	if p.soon {
		after = min(after, briefStay)
	}
	if unused && transfer.IsGroupID(p.members.Transit.In.CreatedBy) {
		return max(after, offerWait)
	}
	return after
}

// UnloadSoon implements route.Frugal.
func (p *Part) UnloadSoon(soon bool) { p.soon = soon }

// Used tells the room that it will not be deleted for having rejected those who created it. Only then may it last.
func (p *Part) Used() {
	if p.runsUntil == 0 && p.kindLasts() {
		p.runsUntil = always
		p.env.Commit.Changed()
		p.Flush()
	}
}

// Lasting reports whether the room runs without members, and is started again after a crash.
func (p *Part) Lasting() bool { return p.runsUntil > 0 }

// Stop ends a lasting room's run. The next member starts another.
func (p *Part) Stop() {
	if p.kindLasts() {
		p.runsUntil = over
	}
}

// NoteVisit records that somebody has asked something of the room.
func (p *Part) NoteVisit() { p.demand = max(p.demand, visited) }

// NoteMessage is like NoteVisit, for a message that starts EmptyAfter anew.
func (p *Part) NoteMessage() { p.demand = messaged }

// Visited reports whether anybody has asked anything of this instance.
func (p *Part) Visited() bool { return p.demand != unvisited }

// TakeReceived reports whether NoteMessage was called since the last call.
func (p *Part) TakeReceived() bool {
	received := p.demand == messaged
	p.demand = min(p.demand, visited)
	return received
}

// Rests reports whether ticks and timers wait.
func (p *Part) Rests() bool { return p.activity == Resting }

// SetActivity makes ticks and timers wait, or go on.
func (p *Part) SetActivity(a Activity) { p.activity = a }

// Needs implements part.Part.
func (p *Part) Needs() part.Needs {
	return part.Needs{Flags: (part.InUse | part.Due).When(p.Lasting())}
}

// Next implements part.Part.
func (p *Part) Next() time.Time {
	if !p.Lasting() || p.runsUntil == always {
		return time.Time{}
	}
	return p.runsUntil.Time()
}

// Flush implements part.Part.
func (p *Part) Flush() {
	if until := p.until(); until != p.runsUntil {
		p.runsUntil = until
		p.env.Commit.Changed()
	}
}

// until returns the value that Part.runsUntil must have now. The kind may be another build's than when it was set.
func (p *Part) until() deadline.Instant {
	after := p.env.Kind.EmptyAfter
	switch {
	case p.env.Closed():
		return over
	case p.members.Active() > 0:
		return always
	case p.runsUntil <= deadline.InstantOf(p.env.Clock.Wall):
		return over
	case after >= endless:
		return always
	}
	return min(p.runsUntil, deadline.InstantOf(p.env.Clock.Wall.Add(after-lastStay)))
}

// Close implements part.Part.
func (p *Part) Close() { p.runsUntil = over }

// Save implements part.Part.
func (p *Part) Save(b *checkpoint.Body) { b.RunsUntil = p.runsUntil }

// Restore implements part.Part.
func (p *Part) Restore(b *checkpoint.Body) error {
	if p.kindLasts() {
		p.runsUntil = b.RunsUntil
	} else if b.RunsUntil != 0 {
		p.env.Commit.Unjournaled() // or the stored room would be started again and again
	}
	return nil
}

// StoredNeeds is Needs for a room that is not loaded.
func StoredNeeds(b *checkpoint.Body, _ [][]byte) part.Needs {
	return part.Needs{Flags: part.Due.When(b.RunsUntil > 0)}
}

// Ticking reports whether the room has ticks, and is running them.
func (p *Part) Ticking() bool {
	return p.env.Ticks.On && p.env.Runs() && !p.env.Clock.Paused() && !p.Rests()
}

// maxPacedTick is the longest tick interval for which inputs may wait for the next tick.
const maxPacedTick = 50 * time.Millisecond

// Paced reports whether the room is Ticking at a rate that is high enough for inputs to wait for the next tick.
func (p *Part) Paced() bool { return p.Ticking() && p.env.Ticks.Every <= maxPacedTick }
