package messaging

import (
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/journal"
	"github.com/limpet-games/limpet/rooms/internal/actor/part"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
)

// promisedMark is a mark of the box, and what makes it durable.
type promisedMark struct {
	mail.Mark
	promise commit.Promise
}

// MarkCheckpoint marks the box for the checkpoint that is being made.
func (m *Part) MarkCheckpoint() {
	if m.box.Changed() {
		m.marks = append(m.marks, promisedMark{m.box.Mark(), m.env.Commit.NextCheckpoint()})
	}
}

// advance tells the box what has become durable.
func (m *Part) advance() {
	if !m.env.Commit.Checkpointed() {
		m.MarkCheckpoint()
	}
	n := len(m.marks)
	for n > 0 && !m.env.Commit.Durable(m.marks[n-1].promise) {
		n--
	}
	for _, k := range m.marks[:n] {
		m.box.Stored(k.Mark)
	}
	m.marks = slices.Delete(m.marks, 0, n)
}

// Changed reports whether the box has changes that no checkpoint or entry covers.
func (m *Part) Changed() bool {
	return m != nil && m.env.Commit.Checkpointed() && m.box.Changed()
}

// NeedsCheckpoint reports whether packets wait for a checkpoint.
func (m *Part) NeedsCheckpoint() bool {
	return m != nil && m.env.Commit.Checkpointed() && m.box.Urgent() && (!m.env.Commit.Journaling() || m.env.Closed())
}

// Awaited reports whether a message that waits is part of a transfer, or was sent for a deferred request.
func (m *Part) Awaited() bool { return m != nil && m.box.Awaited() }

// Needs implements part.Part.
func (m *Part) Needs() part.Needs {
	busy := (part.Running | part.Undecided | part.Open | part.Unsettled).When(m.Busy())
	owesOutcome := m.env.Closed() && m.deferred.len() > 0
	return part.Needs{Flags: busy | part.Due.When(m.box.Owes() || owesOutcome || m.members.Transit.Out.Groups() > 0)}
}

// StoredNeeds is Needs for a room that is not loaded.
func StoredNeeds(b *checkpoint.Body, entries [][]byte) part.Needs {
	owesOutcome := b.Closed && len(b.Forwards) > 0
	return part.Needs{Flags: part.Due.When(b.Messages.Busy() || owesOutcome || journal.Has(entries, journal.Message))}
}

// Next implements part.Part.
func (m *Part) Next() time.Time { return m.box.Next() }

// Flush fails the deferred messages of a closed room, unless it has forwarded them. It runs after the
// event that closed the room, which may still respond to them.
func (m *Part) Flush() {
	if !m.env.Closed() || m.deferred.len() == 0 {
		return
	}
	forwarded := m.awaitedResponses()
	for _, k := range m.deferred.sorted() {
		if forwarded[k.ID] {
			continue
		}
		m.deferred.take(k.ID)
		m.box.Respond(mail.Address{Room: k.From, Incarnation: k.Incarnation}, k.N, mail.NoRoom, nil)
	}
}

// Dispatch implements part.Part.
func (m *Part) Dispatch(o part.Outside) {
	m.advance()
	for _, packet := range m.box.Packets() {
		packet.Epoch, packet.Build = m.env.Epoch, m.env.Author()
		packet.ToKnownUser = packet.Attempt.Bound == 0 && packet.Creates() && m.cfg.Users.KnowsOwnerOf(packet.To.Room)
		o.Send(packet)
	}
}

// Close implements part.Part.
func (m *Part) Close() { m.box.Close() }

// MarkJournal marks the box for the entries that are about to be stored. They
// must include an journal.Message, so that builds without messages reject them.
//
// A closed room relies on checkpoints alone, because the journal lacks its Stop.
func (m *Part) MarkJournal() {
	if !m.env.Commit.Journaling() {
		return
	}
	if m.box.Changed() && !m.recorded {
		m.note()
	}
	if m.env.Closed() {
		return
	}
	m.recorded = false
	if m.box.Changed() {
		m.marks = append(m.marks, promisedMark{m.box.Mark(), m.env.Commit.Current()})
	}
}

// Save adds the messages and deferred responses to a checkpoint.
func (m *Part) Save(s *checkpoint.Body) {
	s.Messages, s.Deferred = m.box.SaveIn(&s.Spare.Messages), m.deferred.sorted()
	s.Messages.Build = m.env.Host.Build
	s.Replies = m.replyShapes(s.Messages)
	m.saveForwards(s)
	if !s.Messages.Empty() || len(s.Deferred) > 0 {
		s.Require(checkpoint.ExtendedFormat)
	}
}

// Restore implements part.Part. b must have messages.
func (m *Part) Restore(b *checkpoint.Body) error {
	box, err := mail.Restore(m.env.Address(), m, b.Messages)
	if err != nil {
		return err
	}
	m.setBox(box)
	m.savedBy = b.Messages.Build
	if len(b.Replies) > 0 {
		m.noteLostRoutes(b)
	}
	m.restoreForwards(b)
	return m.restoreDeferred(b.Deferred)
}
