package engine

import "time"

// This file unloads empty rooms; see empty.go in package actor.

// noteEmpty starts or ends the room's EmptyAfter, and lets the room rest once that is over.
func (r *room) noteEmpty(now time.Time, ended bool) {
	switch received := r.actor.TakeReceived(); {
	case ended || r.reserved.taken() > 0 || r.actor.Needs().InUse:
		r.emptySince = time.Time{}
	case received || r.emptySince.IsZero():
		r.emptySince = now
	}
	if s := r.messages; s != nil {
		if busy := r.actor.HasMessages(); busy || s.busy {
			s.busy, s.busyAt = busy, now
		}
	}
	at := r.restAt()
	r.actor.Rest(now, !at.IsZero() && !now.Before(at))
}

// restAt returns when the room's EmptyAfter is over, or zero if it is in use or stays for an alarm.
func (r *room) restAt() time.Time {
	if r.emptySince.IsZero() {
		return time.Time{}
	}
	at := r.emptySince.Add(r.actor.EmptyAfter(r.usage != used))
	if r.staysForAlarm(r.actor.Needs().Alarm, at) {
		return time.Time{}
	}
	return at
}

// idleAt returns when an empty room is unloaded, or zero. A room that cannot be stored now or owes a response stays
// loaded, so that nothing is lost.
func (r *room) idleAt() time.Time {
	at := r.restAt()
	canBeStored := !r.save.AcksPaused() && r.HoldsClaim()
	if at.IsZero() || len(r.commands) > 0 || !canBeStored {
		return time.Time{}
	}
	n := r.actor.Needs()
	switch {
	case n.Running:
		return time.Time{}
	case r.host.reminders.background.unloadsEarly(r, at):
		return r.emptySince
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
	return earliest(r.restAt(), r.idleAt())
}
