// Package exchange follows an instance's messages to and from other rooms, as far as its host must know them: they delay the
// announcement of a close, keep an empty room loaded, and are shown to operators. Package mail has the protocol.
//
// These invariants hold:
//
//  1. A closed room's members wait for its messages for at most [CloseGrace].
//  2. A room does not learn that a sender is gone while that would drop outcomes that the store lacks.
package exchange

import (
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/recent"
	"github.com/limpet-games/limpet/rooms/internal/actor/messaging"
	"github.com/limpet-games/limpet/rooms/internal/kind/compat"
	"github.com/limpet-games/limpet/rooms/internal/mail"
)

const (
	// CloseGrace is how long a closed room may take to settle its messages before its members learn of the close. Within
	// that time, they find the room's name free afterwards.
	CloseGrace = time.Second
	// answerWait is how long a room stays after its last exchange, because a packet that returns does not load it.
	answerWait = time.Second
	// maxAuthors limits State.authors. Forgetting one only makes it count as new again.
	maxAuthors = 8
)

// Room is what a [State] needs of its room.
type Room interface {
	HasMessages() bool
	MessageStatus() messaging.Status
	Undelivered(to mail.Address) (_ []mail.Outcome, durable bool)
	Clock(now time.Time) time.Time

	HoldAnnouncement(bool)
	Announce()
	Announced() bool
}

// State is that of an instance that uses messages. The room's loop owns it. Other instances have a nil State, on which the
// methods that say so may be called.
type State struct {
	counted  messaging.Counts // what the metrics include
	closedAt time.Time        // when the room was first found closed with messages in progress
	busyAt   time.Time        // the last step that has begun or ended with messages in progress
	busy     bool             // it has ended so
	overdue  bool             // those have outlasted CloseGrace
	authors  []uint64         // the other builds that have sent messages
}

// Step is called in each step. s may be nil.
func (s *State) Step(now time.Time, room Room) {
	if s == nil {
		return
	}
	if busy := room.HasMessages(); busy || s.busy {
		s.busy, s.busyAt = busy, now
	}
}

// StaysUntil returns until when an empty room stays loaded for its peers, given its kind's EmptyAfter. s may be nil.
func (s *State) StaysUntil(emptyAfter time.Duration) time.Time {
	if s == nil {
		return time.Time{}
	}
	return s.busyAt.Add(min(emptyAfter, answerWait))
}

// Settle keeps a closed room's members waiting for up to CloseGrace, while it settles its messages. s may be nil.
func (s *State) Settle(now time.Time, room Room) {
	if s == nil || s.overdue {
		return
	}
	if s.closedAt.IsZero() {
		if !room.HasMessages() {
			return
		}
		s.closedAt = now
		room.HoldAnnouncement(true)
	}
	s.overdue = room.Announced() || now.Sub(s.closedAt) >= CloseGrace
	if s.overdue {
		room.HoldAnnouncement(false)
		room.Announce()
	}
}

// AnnounceAt returns when Settle is due, or zero. s may be nil.
func (s *State) AnnounceAt() time.Time {
	if s == nil || s.closedAt.IsZero() || s.overdue {
		return time.Time{}
	}
	return s.closedAt.Add(CloseGrace)
}

// Overdue reports whether a closed room still waits for other rooms after CloseGrace. s may be nil.
func (s *State) Overdue(room Room) bool { return s != nil && s.overdue && room.HasMessages() }

// IsNewAuthor records a build that has sent a message, and reports whether that is its first.
func (s *State) IsNewAuthor(author compat.ID) bool {
	if slices.Contains(s.authors, author) {
		return false
	}
	s.authors = recent.Append(s.authors, author, maxAuthors)
	return true
}

// Withhold reports whether the room must not get a packet, because it says that a sender is gone, and the room would drop
// outcomes that the store does not have. Unless again is nil, the caller must have that checked instead, which has them.
func Withhold(room Room, p *mail.Packet) (withhold bool, again *mail.Packet) {
	if p.Returned != mail.Gone || !p.Is(mail.Ack) {
		return false, nil
	}
	outcomes, durable := room.Undelivered(p.To)
	if slices.EqualFunc(outcomes, p.Outcomes, func(a, b mail.Outcome) bool { return a.Seq == b.Seq }) {
		return false, nil
	}
	if !durable { // the room's next acknowledgment returns too
		return true, nil
	}
	again = new(*p)
	again.Outcomes = outcomes
	return true, again
}
