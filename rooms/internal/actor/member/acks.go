package member

import (
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms/internal/actor/deadline"
	"github.com/limpet-games/limpet/wire"
)

// AckEvery is the mean interval between ack flushes, at least.
const AckEvery = 100 * time.Millisecond

const (
	countEvery      = time.Second // interval of acks to members without new inputs
	maxAcksPerFrame = 1024        // members per frame
)

// acks collects the members that are due for an input acknowledgment.
type acks struct {
	dirty   []*Member
	sentAt  time.Duration // since the zero point of room time, like countAt
	tick    uint64        // tick of the last flush
	counted wire.Seq      // the sequence for which all members last received their message counts
	countAt time.Duration // when they did

	entries []entryMark // of the inputs whose journal entries are not durable yet
	spare   []InputMark // reusable memory for MarkInputs
}

// Ack includes m in the next flush.
func (o *Output) Ack(m *Member) {
	if !m.unacked {
		m.unacked = true
		o.acks.dirty = append(o.acks.dirty, m)
	}
}

// NextAcks returns when FlushAcks has something to send, or zero.
func (o *Output) NextAcks() (next time.Time) {
	if len(o.acks.dirty) > 0 {
		next = time.Unix(0, int64(o.acks.sentAt+AckEvery))
	}
	if o.acks.counted != o.env.Seq {
		next = deadline.Earlier(next, time.Unix(0, int64(o.acks.countAt+countEvery)))
	}
	return next
}

// AssumeCounted notes that the members know their current message counts.
func (o *Output) AssumeCounted() { o.acks.counted = o.env.Seq }

// FlushAcks sends the acks that are due, one frame per port, at most every 100
// ms on average. At least once per second, members also receive the count of
// reliable messages addressed to them. If withTicks is set, acks leave only together with the output of a tick.
func (o *Output) FlushAcks(withTicks bool) {
	now, slack := time.Duration(o.env.Clock.Wall.UnixNano()), time.Duration(0)
	if withTicks {
		if o.acks.tick == o.env.Ticks.Ran() {
			return
		}
		// Use the tick nearest to the due time, so that jitter does not delay acks
		// by a whole tick.
		o.acks.tick, slack = o.env.Ticks.Ran(), o.env.Ticks.Every/2
	}
	if o.acks.counted != o.env.Seq && now-o.acks.countAt >= countEvery {
		o.countAll(now)
	}
	if len(o.acks.dirty) == 0 || now-o.acks.sentAt < AckEvery-slack {
		return
	}
	if quiet := now-o.acks.sentAt >= 2*AckEvery; quiet && withTicks {
		o.acks.sentAt = now - AckEvery // the next tick may flush too: an input often follows a durable ack
	} else {
		o.acks.sentAt = now
	}
	o.sendAcks()
}

func (o *Output) countAll(now time.Duration) {
	for _, q := range o.portList {
		for _, m := range q.members {
			o.Ack(m)
		}
	}
	o.acks.counted, o.acks.countAt = o.env.Seq, now
}

func (o *Output) sendAcks() {
	o.env.MustStore() // a client takes an acknowledged input that a crash undoes for a rewind

	// If these acks leave only once all entries are stored, no second one needs to follow.
	if o.env.GatesOutput() {
		o.AckEntries(o.env.Commit.LastEntry())
	}
	for _, q := range o.portList {
		q.acks = q.acks[:0]
	}
	for i, m := range o.acks.dirty {
		o.acks.dirty[i] = nil
		m.unacked = false
		if m.port != nil {
			o.gatherAck(m)
		}
	}
	o.acks.dirty = o.acks.dirty[:0]
	for _, q := range o.portList {
		o.sendGathered(q)
	}
}

func (o *Output) gatherAck(m *Member) {
	a := peer.MemberAck{Member: m.WireID, Applied: m.Applied, Durable: m.durableInput(), Count: m.Count()}
	m.port.acks = a.Append(m.port.acks)
	if len(m.port.acks) >= maxAcksPerFrame*ackBytes {
		o.sendGathered(m.port)
	}
}

// ackBytes is the size of one member's entry in an acks frame.
const ackBytes = 32

func (o *Output) sendGathered(q *port) {
	if len(q.acks) == 0 {
		return
	}
	q.Port.Send(peer.KindAcks, peer.AppendAcksHead(o.Head[:0], q.Handle, o.env.Epoch), q.acks)
	q.acks = q.acks[:0]
}

// InputMark records the last input of a client instance that a checkpoint
// covers.
type InputMark struct {
	m        *Member
	instance wire.Instance
	applied  wire.Input
}

// MarkInputs returns the inputs that are applied and not durable, for AckSaved.
func (o *Output) MarkInputs() []InputMark {
	marks := o.acks.spare
	o.acks.spare = nil
	for _, m := range o.roster.order {
		if !m.gone && m.Applied > m.Durable {
			marks = append(marks, InputMark{m, m.Instance, m.Applied})
		}
	}
	return marks
}

// AckSaved acknowledges the inputs that marks cover, and keeps the slice for
// reuse.
func (o *Output) AckSaved(marks []InputMark) {
	for _, k := range marks {
		if m := k.m; m.Instance == k.instance && k.applied > m.Durable {
			m.Durable = k.applied
			o.Ack(m)
		}
	}
	clear(marks)
	o.acks.spare = marks[:0]
}

// entryMark records the last input of a client instance that an entry covers.
type entryMark struct {
	entry uint64
	InputMark
}

// MarkEntry notes that the journal's last entry covers m's inputs up to n.
func (o *Output) MarkEntry(m *Member, n wire.Input) {
	o.acks.entries = append(o.acks.entries, entryMark{o.env.Commit.LastEntry(), InputMark{m, m.Instance, n}})
}

// ForgetEntries undoes MarkEntry for entries that will not be stored.
func (o *Output) ForgetEntries() { o.acks.entries = nil }

// AckEntries acknowledges the inputs in the entries up to number n as durable. No output may leave from now on before
// those are stored.
func (o *Output) AckEntries(n uint64) {
	done := 0
	for done < len(o.acks.entries) && o.acks.entries[done].entry <= n {
		k := &o.acks.entries[done]
		if k.m.Instance == k.instance && k.applied > k.m.Durable {
			k.m.Durable = k.applied
			o.Ack(k.m)
		}
		done++
	}
	o.acks.entries = append(o.acks.entries[:0], o.acks.entries[done:]...)
}
