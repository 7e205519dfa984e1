package engine

import (
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/save/saving"
)

// This file describes a room to package saving, which decides when it is saved.

// saveAt returns when the next checkpoint is due. The time is zero if none is wanted, or if it is blocked.
func (r *room) saveAt(now time.Time) (at time.Time, blocked bool) {
	f, wanted := r.saveFacts(now)
	if !wanted {
		return r.baseExpires(), false
	}
	at, _ = r.save.Next(now, f, r.host.budget.get())
	return at, f.Blocked
}

// saveFacts returns the room's facts, or false if it wants no checkpoint. Most steps then need not gather them.
func (r *room) saveFacts(now time.Time) (f saving.Facts, wanted bool) {
	f.Changes, f.Journal = r.changes(), r.journalNeed()
	if r.journalSuffices(now) {
		f.Changes = saving.Unchanged
	}
	if !r.durable() || !r.save.Wanted(f.Changes, f.Journal) {
		return f, false
	}
	f.Waiter, f.TicksOften, f.Blocked = r.waiter(), r.actor.Paced(), r.saveIsBlocked()
	f.Interval, f.NextTick = r.kind.Durability.Interval(), r.nextSharedTick()
	return f, true
}

// saveIsBlocked reports whether a response from the store must precede the next checkpoint.
func (r *room) saveIsBlocked() bool { return !r.holdsClaim() || r.awaitsReminder() }

func (r *room) changes() saving.Changes {
	switch {
	case r.actor.Changed():
		return saving.Changed
	case r.actor.Dirty():
		return saving.Started
	}
	return saving.Unchanged
}

func (r *room) waiter() saving.Waiter {
	switch {
	case !r.actor.Urgent():
		return saving.Nobody
	case !r.actor.UrgentForMessages():
		return saving.Confirmation
	case r.actor.PlayerAwaitsMessages():
		return saving.Player
	}
	return saving.Mail
}

func (r *room) journalNeed() saving.JournalNeed {
	switch {
	case !r.wantsCut():
		return saving.NotNeeded
	case r.journal.overflow != nil:
		return saving.NeededNow
	}
	return saving.NeededSoon
}

// saveInterval returns the time from a checkpoint that is encoded now to the next periodic one.
func (r *room) saveInterval() time.Duration {
	if r.actor.Journaled() && !r.actor.Ticks() {
		return r.host.budget.get().Stretch(rooms.JournalCheckpoints)
	}
	return r.kind.Durability.Interval()
}

// asStored reports whether the room started from the stored state, and only the start itself can have changed it.
func (r *room) asStored() bool { return r.save.Postponed(r.changes()) }

// unsaved reports whether the room has changes that are not in the store.
func (r *room) unsaved() bool {
	changed := r.actor.Dirty() && !r.asStored() && !r.journalSuffices(time.Now())
	return r.durable() && (changed || !r.save.Settled())
}

const (
	massFailover  = 4 // rooms that start concurrently
	failoverPause = 3 * time.Second
)

// postponeFirstSave is for a room that is restored along with many others, which its checkpoint would delay.
func (r *room) postponeFirstSave() {
	if r.journaled() || r.actor.HasStart() { // what Start changes may differ next time
		return
	}
	usual := r.host.spread(r.id, r.kind.Durability.Interval())
	r.save.Postpone(r.began.Add(max(usual, failoverPause+r.host.spread(r.id, failoverPause))))
	r.save.afterFailover = true
}

// awaitsFailover reports whether the room's first checkpoint is postponed, and nothing has happened in it since.
func (r *room) awaitsFailover() bool { return r.save.afterFailover && r.asStored() }
