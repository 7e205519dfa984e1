package engine

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/engine/reminder"
	"github.com/limpet-games/limpet/snapshot"
)

// Reminders are fenced by versions, not by claims. An instance at epoch e writes version 2e while it runs, and 2e+1
// when it unloads or closes. The host that runs a closed room's tasks adds one. So neither a replaced instance nor a
// delayed write can overwrite a later one. Every successor instance rewrites or deletes the reminder, which discards
// the tasks of a close that did not complete.

// lastReminderTimeout is the timeout for a room's last reminder, which precedes its last save.
const lastReminderTimeout = 500 * time.Millisecond

// reminderState is the state of a room's reminder. The loop owns it.
type reminderState struct {
	reminder.State
	write  *reminderWrite // the last reminder.Write
	stale  atomic.Bool    // the store may have one from another instance; also set by other goroutines
	joined bool           // the instance has had a member, so it is no background room
}

// reminderOf returns the reminder of the instance that runs under a claim, without a time.
func reminderOf(c snapshot.Claim) snapshot.Reminder {
	return snapshot.Reminder{Room: c.Room, Incarnation: c.Incarnation, Version: 2 * uint64(c.Epoch)}
}

// lastReminder returns the reminder of an instance that is unloading or closing, without a time.
func (r *room) lastReminder() snapshot.Reminder {
	rem := reminderOf(r.claim)
	rem.Version++
	return rem
}

// startAt returns whether a room must be started if its host crashes, and by when. A zero time means immediately.
func startAt(n actor.Needs) (at time.Time, needed bool) {
	if n.Due {
		return time.Time{}, true
	}
	at = startFor(n.StoredAlarm)
	return at, !at.IsZero()
}

// remind writes, postpones or deletes the reminder, depending on the room's work and alarms.
func (r *room) remind(now time.Time) {
	if !r.durable() || r.Closes() {
		return
	}
	s, w, needs := &r.reminded, r.host.reminders.writer, r.actor.Needs()
	f := reminder.Facts{Unsettled: needs.Unsettled, Stale: s.stale.Load()}
	f.At, f.Needed = startAt(needs)
	if !f.Needed && !f.Stale && !s.Touched() { // most rooms never have a reminder
		return
	}
	f.Clock, f.Written, f.Lingers = r.actor.Clock(now), s.write.done(), r.keepsReminder()
	switch action, at := s.Next(now.Sub(r.began), f); action {
	case reminder.Keep:
	case reminder.Write:
		s.write = w.holdUntil(reminderOf(r.claim), at, true, r.box.wake)
	case reminder.Postpone:
		w.holdUntil(reminderOf(r.claim), at, false, nil)
	case reminder.Delete:
		s.stale.Store(false)
		w.set(reminderOf(r.claim), false, false, nil)
	}
}

// keepsReminder is reminder.Facts.Lingers.
func (r *room) keepsReminder() bool {
	return r.messages != nil && r.actor.Journaled() && r.actor.Len() > 0
}

// remindAt returns when remind must be called although nothing has happened, or zero.
func (r *room) remindAt(now time.Time) time.Time {
	if !r.reminded.Touched() {
		return time.Time{}
	}
	if at, ok := r.reminded.WakeAt(now.Sub(r.began), r.actor.Clock(now)); ok {
		return r.began.Add(at)
	}
	return time.Time{}
}

// AwaitsReminder reports whether the room has work or an alarm that must not be stored yet, because its reminder is not.
func (r *room) AwaitsReminder() bool {
	at, needed := startAt(r.actor.Needs())
	return needed && r.durable() && !r.reminded.Covers(at, r.reminded.write.done())
}

// ReminderAskedAt implements save.Owner.
func (r *room) ReminderAskedAt() time.Time {
	if asked, writing := r.reminded.WritingSince(); writing && !r.reminded.write.done() && r.AwaitsReminder() {
		return r.began.Add(asked)
	}
	return time.Time{}
}

// endReminder stops renewing the reminder of an instance that has ended.
func (r *room) endReminder() {
	r.host.reminders.background.remove(r)
	switch {
	case !r.reminded.Touched(), r.tasks != nil && r.tasks.left:
	case r.close != nil: // if the close has failed, its tasks must not be written later
		r.host.reminders.writer.drop(r.lastReminder())
	default:
		r.host.reminders.writer.release(reminderOf(r.claim))
	}
}

// unloadedReminder returns the reminder of an unloading room, for its next work or the given alarm, which may be zero. A
// room with members is expected to start elsewhere before that. If none of them returns, the reminder starts it, so that their
// grace periods end.
func (r *room) unloadedReminder(alarm time.Time) snapshot.Reminder {
	least := remindAhead
	if r.actor.Len() == 0 {
		least = lastReminderTimeout
	}
	rem, soonest := r.lastReminder(), r.host.reminders.now().Add(least)
	rem.At = startFor(alarm)
	if n := r.actor.Needs(); n.Due {
		rem.At = earliest(rem.At, later(soonest, n.ResumeAt))
	}
	if r.actor.Len() > 0 {
		rem.At = soonest
	}
	if !rem.At.IsZero() {
		rem.At = later(rem.At, soonest)
	}
	return rem
}

// remindLater schedules the reminder of an unloading room, ahead of its last save.
func (r *room) remindLater() {
	if _, needed := startAt(r.actor.Needs()); !needed && r.actor.Len() == 0 || !r.durable() {
		return
	}
	write := r.host.reminders.writer.put(r.unloadedReminder(r.actor.Needs().StoredAlarm))
	if !r.AwaitsReminder() || r.host.Health.unavailableFor(r.id) {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.ctx), lastReminderTimeout)
	defer cancel()
	if err := write.wait(ctx); err != nil {
		r.log().Warn().Err(err).Msg("failed to store reminder: tasks, messages and alarms may be delayed until a player joins the room")
	}
}
