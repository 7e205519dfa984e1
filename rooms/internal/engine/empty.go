package engine

import (
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/timer"
)

// This file unloads empty rooms; see empty.go in package actor.

// noteEmpty starts or ends the room's EmptyAfter, and lets the room rest once that is over.
func (r *room) noteEmpty(now time.Time, ended bool) {
	received := r.actor.Lifetime().TakeReceived()
	r.idle.Step(now, ended || r.reserved.Taken() > 0 || r.actor.Needs().InUse, received)
	r.messages.Step(now, r.view())
	at := r.idle.RestAt(r.view())
	r.actor.Rest(now, !at.IsZero() && !now.Before(at))
}

// idleAt returns when an empty room is unloaded, or zero. A room that cannot be stored now or owes a response stays
// loaded, so that nothing is lost.
func (r *room) idleAt() time.Time {
	at := r.idle.RestAt(r.view())
	canBeStored := !r.save.AcksPaused() && r.HoldsClaim()
	if at.IsZero() || len(r.commands) > 0 || !canBeStored {
		return time.Time{}
	}
	n := r.actor.Needs()
	switch {
	case n.Running:
		return time.Time{}
	case r.host.reminders.background.unloadsEarly(r, at):
		return r.idle.EmptySince()
	}
	return timer.Later(at, r.messages.StaysUntil(r.kind.EmptyAfter))
}

// emptyAt returns when the room is next due to rest or to be unloaded, or zero.
func (r *room) emptyAt() time.Time {
	if r.actor.Lifetime().Rests() {
		return r.idleAt()
	}
	return timer.Earliest(r.idle.RestAt(r.view()), r.idleAt())
}
