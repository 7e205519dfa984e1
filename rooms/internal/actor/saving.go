package actor

import (
	"time"

	"github.com/limpet-games/limpet/rooms/internal/actor/record"
)

// This file tells the host what is unsaved, and the room what is stored. Package record encodes it.

// Dirty reports whether the contents of a checkpoint may have changed since the last one was encoded.
func (r *Room) Dirty() bool { return r.env.Commit.Dirty() || r.mail.Changed() }

// Changed is like Dirty, but ignores changes made only by the handler's Start, which repeats them when the room starts from
// the previous checkpoint.
func (r *Room) Changed() bool { return r.env.Commit.Modified() || r.mail.Changed() }

// Urgent reports whether the room needs a checkpoint now instead of at the kind's interval, for example to confirm a kick or
// a close, or to record a poisoned input.
func (r *Room) Urgent() bool {
	return r.env.Commit.Urgent() || r.mail.NeedsCheckpoint() || r.responses.NeedsCheckpoint()
}

// UrgentForMessages reports whether only messages between rooms, or responses, make the room Urgent.
func (r *Room) UrgentForMessages() bool {
	return !r.env.Commit.Urgent() && !r.env.Closed() && r.Urgent()
}

// PlayerAwaitsMessages reports whether one of those is a response, is part of a transfer, or was sent for a deferred request.
func (r *Room) PlayerAwaitsMessages() bool { return r.responses.NeedsCheckpoint() || r.mail.Awaited() }

// AwaitsCheckpoint reports whether a kick, a close, a response or a function of Durable is waiting for a checkpoint. Pack
// does not include that pending work.
func (r *Room) AwaitsCheckpoint() bool {
	return r.env.Commit.Checkpointed() && (r.env.Commit.Urgent() || r.members.Out.Held()+r.barriers.Len()+r.responses.Held() > 0)
}

// ResultIsCurrent reports whether the journal's last result has all of the room's changes, and nothing waits for a checkpoint.
func (r *Room) ResultIsCurrent() bool {
	return r.encoder.ResultIsCurrent() && !r.mail.Changed() && r.members.Out.Held() == 0 && !r.members.HasRedirects() // Saved releases those
}

// Saved tells the room that its state as of c is stored. The room then sends durable acks and the notifications that waited for c.
func (r *Room) Saved(now time.Time, c record.Mark) {
	if !r.beginEvent(now) {
		return
	}
	if r.env.Commit.Saved(c.Point) {
		r.members.Out.AckSaved(c.Inputs)
	}
	r.sendHeld()
	if r.env.Commit.Journaling() {
		r.Appended(now, c.Journal())
	} else {
		r.barriers.RunDue()
	}
	r.Announce()
}

// Appended tells the room that the entries up to number n are stored. The room then sends durable acks and runs the pending
// functions of Durable.
func (r *Room) Appended(now time.Time, n uint64) {
	r.env.Commit.Appended(n)
	if !r.beginEvent(now) || !r.env.Commit.Journaling() {
		return
	}
	r.members.Out.AckEntries(n)
	r.responses.SendDurable()
	if r.members.Out.HoldsLeave() {
		r.sendHeld()
	}
	r.barriers.RunDue()
}

// StoreRunning notifies members that durable acks have paused or resumed.
func (r *Room) StoreRunning(now time.Time, running bool) {
	if r.beginEvent(now) {
		r.members.Out.StoreRunning(running)
	}
}

// Degrade stops journaling. Until Rejournal, the room behaves like a checkpointed one, and its output does not wait for the store.
func (r *Room) Degrade(now time.Time) {
	if r.beginEvent(now) && r.env.Commit.Journaling() {
		r.encoder.Degrade()
		r.members.Out.ForgetEntries()
		r.barriers.WaitFor(r.env.Commit.Degrade())
	}
}

// Rejournal resumes journaling from the next checkpoint. It returns false if functions of Durable still wait for a checkpoint,
// because they must run first.
func (r *Room) Rejournal() bool {
	e := &r.env
	if !e.Commit.Journaling() && r.barriers.Len() == 0 && e.Failure == nil {
		e.Commit.Rejournal()
		e.Ticks.Reserved = e.Ticks.Count
		e.Clock.CatchUp()
	}
	return e.Commit.Journaling()
}

// DropReceipts drops the n oldest receipts after they have been archived.
func (r *Room) DropReceipts(n int) {
	r.commands.DropReceipts(n)
	if !r.commands.InUse() && r.Needs().Lingers { // otherwise the end is announced after the tombstone is written
		r.Announce()
	}
}
