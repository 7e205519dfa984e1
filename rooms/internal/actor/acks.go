package actor

import (
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms/internal/actor/deadline"
	"github.com/limpet-games/limpet/wire"
)

const (
	ackEvery        = 100 * time.Millisecond // mean interval between ack flushes, at least
	countEvery      = time.Second            // interval of acks to members without new inputs
	maxAcksPerFrame = 1024                   // members per frame
)

// acks collects the members that are due for an input acknowledgment.
type acks struct {
	dirty   []*member
	sentAt  time.Time
	tick    uint64    // tick of the last flush
	counted wire.Seq  // the sequence for which all members last received their message counts
	countAt time.Time // when they did
}

// ack includes m in the next flush.
func (r *Room) ack(m *member) {
	if !m.unacked {
		m.unacked = true
		r.acks.dirty = append(r.acks.dirty, m)
	}
}

// acksFollowTicks reports whether acks are sent together with tick output. That
// saves socket writes, which are most of an ack's cost.
func (r *Room) acksFollowTicks() bool {
	return r.ticksRun() && r.ticks.every <= ackEvery
}

// next returns when the next flush is due.
func (a *acks) next(seq wire.Seq) time.Time {
	var next time.Time
	if len(a.dirty) > 0 {
		next = a.sentAt.Add(ackEvery)
	}
	if a.counted != seq {
		next = deadline.Earlier(next, a.countAt.Add(countEvery))
	}
	return next
}

// Flush ends a batch of events.
func (r *Room) Flush(now time.Time) {
	if !r.beginEvent(now) {
		return
	}
	r.flushBarriers()
	r.eachPart(usedParts, part.flush)
	if r.gatesOutput() { // parts call the handler too
		r.flushBarriers()
	}
	r.flushAcks()
}

// flushAcks sends the acks that are due, one frame per port, at most every 100
// ms on average. At least once per second, members also receive the count of
// reliable messages addressed to them.
func (r *Room) flushAcks() {
	slack := time.Duration(0)
	if r.acksFollowTicks() {
		if r.acks.tick == r.ticks.ran {
			return
		}
		// Use the tick nearest to the due time, so that jitter does not delay acks
		// by a whole tick.
		r.acks.tick, slack = r.ticks.ran, r.ticks.every/2
	}
	if r.acks.counted != r.seq && r.wall.Sub(r.acks.countAt) >= countEvery {
		r.countAll()
	}
	if len(r.acks.dirty) == 0 || r.wall.Sub(r.acks.sentAt) < ackEvery-slack {
		return
	}
	if quiet := r.wall.Sub(r.acks.sentAt) >= 2*ackEvery; quiet && r.acksFollowTicks() {
		r.acks.sentAt = r.wall.Add(-ackEvery) // the next tick may flush too: an input often follows a durable ack
	} else {
		r.acks.sentAt = r.wall
	}
	r.sendAcks()
}

func (r *Room) countAll() {
	for _, q := range r.out.portList {
		for _, m := range q.members {
			r.ack(m)
		}
	}
	r.acks.counted, r.acks.countAt = r.seq, r.wall
}

func (r *Room) sendAcks() {
	r.mustStore() // a client takes an acknowledged input that a crash undoes for a rewind

	// If these acks leave only once all entries are stored, no second one needs to follow.
	if r.gatesOutput() {
		r.ackEntries(r.commit.LastEntry())
	}
	for _, q := range r.out.portList {
		q.acks = q.acks[:0]
	}
	for i, m := range r.acks.dirty {
		r.acks.dirty[i] = nil
		m.unacked = false
		if m.port != nil {
			r.gatherAck(m)
		}
	}
	r.acks.dirty = r.acks.dirty[:0]
	for _, q := range r.out.portList {
		r.sendGathered(q)
	}
}

func (r *Room) gatherAck(m *member) {
	a := peer.MemberAck{Member: m.id, Applied: m.applied, Durable: m.durableInput(), Count: m.count()}
	m.port.acks = a.Append(m.port.acks)
	if len(m.port.acks) >= maxAcksPerFrame*ackBytes {
		r.sendGathered(m.port)
	}
}

// ackBytes is the size of one member's entry in an acks frame.
const ackBytes = 32

func (r *Room) sendGathered(q *port) {
	if len(q.acks) == 0 {
		return
	}
	q.Port.Send(peer.KindAcks, peer.AppendAcksHead(r.out.Head[:0], q.Handle, r.cfg.Epoch), q.acks)
	q.acks = q.acks[:0]
}
