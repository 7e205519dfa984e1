package engine

import "time"

// This file unloads empty rooms; see empty.go in package actor.

// noteEmpty starts or ends the room's EmptyAfter, and lets the room rest once that is over.
func (r *room) noteEmpty(now time.Time, ended bool) {
	received := r.actor.TakeReceived()
	r.idle.Step(now, ended || r.reserved.Taken() > 0 || r.actor.Needs().InUse, received)
	if s := r.messages; s != nil {
		if busy := r.actor.HasMessages(); busy || s.busy {
			s.busy, s.busyAt = busy, now
		}
	}
	at := r.idle.RestAt(r.actor)
	r.actor.Rest(now, !at.IsZero() && !now.Before(at))
}

// idleAt returns when an empty room is unloaded, or zero. A room that cannot be stored now or owes a response stays
// loaded, so that nothing is lost.
func (r *room) idleAt() time.Time {
	at := r.idle.RestAt(r.actor)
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
	case r.messages != nil:
		return later(at, r.messages.busyAt.Add(min(r.kind.EmptyAfter, answerWait)))
	}
	return at
}

// answerWait is how long a room stays after its last exchange, because a packet that returns does not load it.
const answerWait = time.Second

// emptyAt returns when the room is next due to rest or to be unloaded, or zero.
func (r *room) emptyAt() time.Time {
	if r.actor.Rests() {
		return r.idleAt()
	}
	return earliest(r.idle.RestAt(r.actor), r.idleAt())
}
