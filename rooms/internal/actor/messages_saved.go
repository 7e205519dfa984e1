package actor

import (
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/wire"
)

// promisedMark is a mark of the box, and what makes it durable.
type promisedMark struct {
	mail.Mark
	promise commit.Promise
}

// markCheckpoint marks the box for the checkpoint that is being made.
func (m *messaging) markCheckpoint() {
	if m != nil && m.box.Changed() {
		m.marks = append(m.marks, promisedMark{m.box.Mark(), m.room.commit.NextCheckpoint()})
	}
}

// advance tells the box what has become durable.
func (m *messaging) advance() {
	if !m.room.commit.Checkpointed() {
		m.markCheckpoint()
	}
	n := len(m.marks)
	for n > 0 && !m.room.commit.Durable(m.marks[n-1].promise) {
		n--
	}
	for _, k := range m.marks[:n] {
		m.box.Stored(k.Mark)
	}
	m.marks = slices.Delete(m.marks, 0, n)
}

// changed reports whether the box has changes that no checkpoint or entry covers.
func (m *messaging) changed() bool {
	return m != nil && m.room.commit.Checkpointed() && m.box.Changed()
}

// needsCheckpoint reports whether packets wait for a checkpoint.
func (m *messaging) needsCheckpoint() bool {
	return m != nil && m.room.commit.Checkpointed() && m.box.Urgent() && (!m.room.commit.Journaling() || m.room.ending.on)
}

// HoldAnnouncement sets whether members must wait to learn that the room has
// closed, although that is durable. The host holds it while it expects the
// room's name to become free soon.
func (r *Room) HoldAnnouncement(hold bool) { r.ending.held = hold }

// Announce notifies members of the room's close, if that is durable.
func (r *Room) Announce() {
	r.ending.held = false
	r.announceEnd()
}

// messagePart is the part for messages and deferred responses.
type messagePart struct{ r *Room }

func (p messagePart) needs() needs {
	busy := (needRunning | needUndecided | needOpen | needUnsettled).when(p.r.HasMessages())
	return needs{flags: busy | needDue.when(p.r.mail.box.Owes() || p.r.transfers.out.Groups() > 0)}
}

func (p messagePart) next() time.Time { return p.r.mail.box.Next() }

// flush fails the deferred messages of a closed room. It runs after the
// event that closed the room, which may still respond to them.
func (p messagePart) flush() {
	m := p.r.mail
	if !m.room.ending.on || m.deferred.len() == 0 {
		return
	}
	for _, k := range m.deferred.sorted() {
		m.deferred.take(k.ID)
		m.box.Respond(mail.Address{Room: k.From, Incarnation: k.Incarnation}, k.N, mail.NoRoom, nil)
	}
}

func (p messagePart) dispatch(o Outside) {
	p.r.mail.advance()
	for _, packet := range p.r.mail.box.Packets() {
		packet.Epoch, packet.Build = p.r.cfg.Epoch, p.r.author()
		packet.ToKnownUser = packet.Attempt.Bound == 0 && packet.Creates() && p.r.knowsOwnerOf(packet.To.Room)
		o.Send(packet)
	}
}

func (p messagePart) forget(id wire.MemberID) { p.r.mail.dropRequests(id) }

func (p messagePart) close() { p.r.mail.box.Close() }

// markJournal marks the box for the entries that are about to be stored. They
// must include an EntryMessage, so that builds without messages reject them.
//
// A closed room relies on checkpoints alone, because the journal lacks its Stop.
func (p messagePart) markJournal() {
	m := p.r.mail
	if !m.room.commit.Journaling() {
		return
	}
	if m.box.Changed() && !m.recorded {
		m.note()
	}
	if m.room.ending.on {
		return
	}
	if m.recorded = false; m.box.Changed() {
		m.marks = append(m.marks, promisedMark{m.box.Mark(), m.room.commit.Current()})
	}
}

// save adds the messages and deferred responses to a checkpoint.
func (p messagePart) save(s *saved) {
	m := p.r.mail
	s.Messages, s.Deferred = m.box.SaveIn(&s.spare.messages), m.deferred.sorted()
	s.Messages.Build = p.r.cfg.Build
	s.Replies = m.replyShapes(s.Messages)
	if !s.Messages.Empty() || len(s.Deferred) > 0 {
		s.require(extendedFormat)
	}
}

func (p messagePart) restore(s *saved) (err error) {
	r := p.r
	if s.Messages == nil {
		return nil
	}
	m := &messaging{room: r}
	if m.box, err = mail.Restore(r.address(), m, s.Messages); err != nil {
		return err
	}
	r.mail, m.savedBy = m, s.Messages.Build
	m.box.SetAuthor(r.author())
	if len(s.Replies) > 0 {
		m.noteLostRoutes(s)
	}
	if r.ending.on {
		m.box.Close()
	}
	return r.restoreDeferred(s.Deferred)
}

func (messagePart) stored(s *saved, journal [][]byte) needs {
	return needs{flags: needDue.when(s.Messages.Busy() || hasEntry(journal, EntryMessage))}
}

func (messagePart) tick()                      {}
func (messagePart) disconnect(Port, *peer.Who) {}
