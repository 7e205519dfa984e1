package actor

import (
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/transfer"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/wire"
)

// heldRemoval is the notification of a removal that is not yet durable.
type heldRemoval struct {
	port  *port
	who   peer.Who
	code  wire.Code
	text  string
	after commit.Promise // must be durable first

	// Set for a transferred member, whose notification waits until the transfer
	// opens.
	redirect *transfer.Redirect
	applied  wire.Input
	count    uint64
}

// CheckpointMark is the point up to which a checkpoint covers a room's events.
type CheckpointMark struct {
	point      commit.Point
	inputs     []inputMark
	version    uint32
	stateBytes int32 // size of the handler's state in the body; 0 if unknown
}

// StateVersion returns the version in which the state was encoded.
func (c CheckpointMark) StateVersion() uint32 { return c.version }

// Journal returns the number of the last journal entry that c covers.
func (c CheckpointMark) Journal() uint64 { return c.point.Entry() }

// inputMark records the last input of a client instance that a checkpoint
// covers.
type inputMark struct {
	m        *member
	instance wire.Instance
	applied  wire.Input
}

// Dirty reports whether the contents of a checkpoint may have changed since the
// last Encode.
func (r *Room) Dirty() bool { return r.commit.Dirty() || r.mail.changed() }

// Changed is like Dirty, but ignores changes made only by the handler's Start,
// which repeats them when the room starts from the previous checkpoint.
func (r *Room) Changed() bool { return r.commit.Modified() || r.mail.changed() }

// Urgent reports whether the room needs a checkpoint now instead of at the
// kind's interval, for example to confirm a kick or a close, or to record a
// poisoned input.
func (r *Room) Urgent() bool { return r.commit.Urgent() || r.messagesNeedCheckpoint() }

func (r *Room) messagesNeedCheckpoint() bool {
	return r.mail.needsCheckpoint() || r.responseNeedsCheckpoint()
}

// UrgentForMessages reports whether only messages between rooms, or responses, make the room Urgent.
func (r *Room) UrgentForMessages() bool {
	return !r.commit.Urgent() && !r.ending.on && r.messagesNeedCheckpoint()
}

// PlayerAwaitsMessages reports whether one of those is a response, is part of a transfer, or was sent for a deferred request.
func (r *Room) PlayerAwaitsMessages() bool {
	return r.responseNeedsCheckpoint() || r.mail != nil && r.mail.box.Awaited()
}

// Mark returns the current point without encoding a checkpoint. The host uses
// it when the store records a close directly.
func (r *Room) Mark() CheckpointMark {
	r.mail.markCheckpoint()
	c := CheckpointMark{point: r.commit.Mark(), inputs: r.spareMarks}
	r.spareMarks = nil
	for _, m := range r.order {
		if !m.gone && m.applied > m.durable {
			c.inputs = append(c.inputs, inputMark{m, m.instance, m.applied})
		}
	}
	return c
}

// Saved tells the room that its state as of c is stored. The room then sends
// durable acks and the notifications that waited for c.
func (r *Room) Saved(now time.Time, c CheckpointMark) {
	if !r.beginEvent(now) {
		return
	}
	if r.commit.Saved(c.point) {
		r.ackSaved(c.inputs)
	}
	r.sendHeld()
	if r.commit.Journaling() {
		r.Appended(now, c.Journal())
	} else {
		r.runDueBarriers()
	}
	r.announceEnd()
}

// ackSaved acknowledges the inputs that marks cover, and keeps the slice for
// reuse.
func (r *Room) ackSaved(marks []inputMark) {
	for _, k := range marks {
		if m := k.m; m.instance == k.instance && k.applied > m.durable {
			m.durable = k.applied
			r.ack(m)
		}
	}
	clear(marks)
	r.spareMarks = marks[:0]
}

// sendHeld sends the held notifications that are now durable, and the redirects
// of transfers that are now open.
func (r *Room) sendHeld() {
	r.sendDurableResponses()
	r.transfers.out.OpenReady()
	spectatorPart{r}.follow()
	if len(r.held) == 0 {
		return
	}
	for _, q := range r.out.portList {
		q.Removed = q.Removed[:0]
	}
	kept := r.held[:0]
	for _, h := range r.held {
		if !r.commit.Durable(h.after) || h.redirect != nil && !h.redirect.Open() {
			h.port.Removed = append(h.port.Removed, h.who.Member)
			kept = append(kept, h)
			continue
		}
		if !r.ending.on {
			h.port.viewers.Release(h.who.Member)
		}
		if h.redirect != nil {
			r.sendRedirect(&h)
		} else {
			h.port.Port.Send(peer.KindLeft, peer.AppendLeft(r.out.Head[:0], h.who, h.code, h.text), nil)
		}
	}
	clear(r.held[len(kept):])
	r.held = kept
}

// sendRemoval notifies m's connection of its removal, once after is durable. The
// connection receives nothing in the meantime.
func (r *Room) sendRemoval(m *member, code wire.Code, text string, after commit.Promise) {
	if r.commit.Durable(after) {
		r.out.sendLeft(m, code, text)
		return
	}
	r.hold(heldRemoval{port: m.port, who: m.who(), code: code, text: text, after: after})
}

// hold queues a notification for sendHeld. Its connection receives nothing
// else.
func (r *Room) hold(h heldRemoval) {
	h.port.Removed = append(h.port.Removed, h.who.Member)
	r.held = append(r.held, h)
}

// forgetHeld drops the notification for a closed connection.
func (r *Room) forgetHeld(p Port, w peer.Who) {
	for i, h := range r.held {
		if h.port.Port == p && h.who.Member == w.Member && h.who.Generation == w.Generation {
			h.port.forgetRemoved(w.Member)
			r.held = append(r.held[:i], r.held[i+1:]...)
			return
		}
	}
}

func (q *port) forgetRemoved(id wire.MemberID) {
	for i, g := range q.Removed {
		if g == id {
			q.Removed = append(q.Removed[:i], q.Removed[i+1:]...)
			return
		}
	}
}

// barrier is a pending function of Room.Durable.
type barrier struct {
	f     func()
	after commit.Promise
	made  uint64 // identifies the barrier, also in a replay
	cause *Cause // of the call that has made it, if that is saved together with it
}

// Durable calls f once everything that has happened up to now is durable.
func (r *Room) Durable(f func()) {
	if r.readOnly {
		return
	}
	if len(r.barriers) >= rooms.MaxBarriers {
		panic("too many pending Durable functions")
	}
	b := barrier{f: f, made: uint64(r.now.UnixNano()) + uint64(r.seq) + uint64(len(r.barriers))}
	if !r.gatesOutput() {
		b.after = r.commit.Barrier()
	} else if !r.journal.replaying {
		b.cause = new(r.currentCause())
	}
	r.barriers = append(r.barriers, b)
}

// gatesOutput reports whether the host holds all output until the changes before it are durable, whatever happens.
func (r *Room) gatesOutput() bool { return r.commit.Journaling() && !r.cfg.Kind.Durability.Degrades() }

// maxBarrierRounds limits how often, in one batch, functions of Durable may pass further ones to it.
const maxBarrierRounds = 16

// flushBarriers runs the functions that wait for nothing. No write can contain a function, so a journaled room calls them
// before the write of the event that has made them.
func (r *Room) flushBarriers() {
	if !r.commit.Checkpointed() {
		r.runDueBarriers()
	}
	for n := 0; n < maxBarrierRounds && len(r.barriers) > 0 && r.gatesOutput(); n++ {
		r.runDueBarriers()
	}
}

// Waiting returns the number of pending functions of Durable.
func (r *Room) Waiting() int { return len(r.barriers) }

// runBarriers runs the first n pending functions.
func (r *Room) runBarriers(n int) {
	due := append([]barrier(nil), r.barriers[:min(n, len(r.barriers))]...)
	r.barriers = append(r.barriers[:0], r.barriers[len(due):]...)
	for _, b := range due {
		if r.runs() {
			r.onDurable(b)
		}
	}
}

// runDueBarriers runs the functions whose events are durable.
func (r *Room) runDueBarriers() {
	due := 0
	for due < len(r.barriers) && r.commit.Durable(r.barriers[due].after) {
		due++
	}
	if due > 0 && r.runs() {
		r.record(Entry{Kind: EntryDurable, Count: uint64(due)})
		r.runBarriers(due)
	}
}

// IsDurable reports whether the change that p identifies is durable.
func (r *Room) IsDurable(p commit.Promise) bool { return r.commit.Durable(p) }
