package actor

import (
	"slices"

	"github.com/limpet-games/limpet/rooms/internal/commit"
	"github.com/limpet-games/limpet/rooms/internal/mail"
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

// markJournal marks the box for the entries that are about to be stored. They
// must include an EntryMessage, so that builds without messages reject them.
//
// A closed room relies on checkpoints alone, because the journal lacks its Stop.
func (m *messaging) markJournal() {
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

// save adds the messages and deferred responses to a checkpoint.
func (m *messaging) save(s *saved) {
	if m == nil {
		return
	}
	s.Messages, s.Deferred = m.box.Save(), m.deferred.sorted()
	s.Replies = replyShapesOf(m.room.cfg.Kind, s.Messages)
	if !s.Messages.Empty() || len(s.Deferred) > 0 {
		s.Format = extendedFormat
	}
}

// restoreMessages loads what save added. Members must be restored first.
func (r *Room) restoreMessages(s *saved) (err error) {
	if s.Messages == nil {
		return nil
	}
	m := &messaging{room: r}
	if m.box, err = mail.Restore(r.address(), m, s.Messages); err != nil {
		return err
	}
	r.mail = m
	if r.ending.on {
		m.box.Close()
	}
	return r.restoreDeferred(s.Deferred)
}

// JournalHasMessages reports whether a journal may hold messages that its
// checkpoint lacks.
func JournalHasMessages(entries [][]byte) bool {
	return slices.ContainsFunc(entries, func(e []byte) bool { return len(e) > 0 && EntryKind(e[0]) == EntryMessage })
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
