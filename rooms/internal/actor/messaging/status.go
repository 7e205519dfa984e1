package messaging

import (
	"github.com/limpet-games/limpet/rooms/internal/actor/transfer"
	"github.com/limpet-games/limpet/rooms/internal/mail"
)

// Busy reports whether exchanges with other rooms are in progress.
func (m *Part) Busy() bool {
	return m != nil && (m.box.Busy() || m.members.Transit.Out.Groups() > 0 || m.env.Closed() && m.deferred.len() > 0)
}

// Status describes a room's messages for operators.
type Status struct {
	Counts
	Outbox, Senders, Deferred int
	Bytes                     int          // at most, in a checkpoint
	Slowest                   mail.Backlog // zero if no message is late
}

// Status returns the current status. Times are room times.
func (m *Part) Status() (s Status) {
	if m != nil {
		s = Status{Counts: m.counts, Outbox: m.box.Len(), Senders: m.box.Senders(), Deferred: m.deferred.len()}
		s.Bytes = m.box.Size()
		s.Slowest, _ = m.box.Slowest()
	}
	return s
}

// Backlogs lists what the room waits for from other rooms. Times are room times.
func (m *Part) Backlogs() []mail.Backlog {
	if m == nil {
		return nil
	}
	return m.box.Backlogs()
}

// History iterates over the latest steps of the room's messages; see [mail.History.All].
func (m *Part) History(yield func(uint64, *mail.Record) bool) {
	if m != nil {
		m.history.All(yield)
	}
}

// Undelivered returns the outcomes that the room holds for a sender; see [mail.Box.Undelivered].
func (m *Part) Undelivered(to mail.Address) (outcomes []mail.Outcome, stored bool) {
	if m == nil {
		return nil, true
	}
	return m.box.Undelivered(to)
}

// SavedBy returns the build that has saved the checkpoint from which the part was restored, or "". m must not be nil.
func (m *Part) SavedBy() string { return m.savedBy }

// A room that a transfer has created is deleted unless it gets used. The following methods are for such rooms, in the
// instance that created them.

// UsesRoom reports whether messages require the host to keep the room. A transfer's target does not stay for those that a
// rejected Join has sent, once they have their outcomes.
func (m *Part) UsesRoom() bool {
	return m != nil && (m.counts.Accepted > 0 || m.counts.Sent > 0 && (!m.createdByTransfer() || m.box.Len() > 0 && !m.box.Busy()))
}

// RejectedCreator reports whether the room was created by a transfer, and has rejected a message.
func (m *Part) RejectedCreator() bool {
	return m != nil && m.counts.Rejected > 0 && m.createdByTransfer()
}

func (m *Part) createdByTransfer() bool { return transfer.IsGroupID(m.members.Transit.In.CreatedBy) }
