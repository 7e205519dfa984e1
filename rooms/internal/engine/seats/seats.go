// Package seats keeps the seats that matchmaking has reserved in a room, until their players join. Seats named in tokens are
// separate, and belong to the room itself.
//
// These invariants hold:
//
//  1. Nobody takes a seat that is reserved for another member, except that whoever joins by name may be of a group.
//  2. A reservation ends with its join, after directory.ReservedFor, or with the instance.
//  3. The reservations exceed the free seats only if the room lowers its limit.
package seats

import (
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/sys/timer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/actor/seating"
	"github.com/limpet-games/limpet/wire"
)

// Room is what the reservations read of their room.
type Room interface {
	Listing() seating.Listing
	Needs() actor.Needs
	Member(rooms.MemberID) rooms.Member
	Knows(wire.MemberID) bool
	IsApplicant(wire.MemberID) bool
	IsNewcomer(wire.MemberID) bool
}

// Reserved holds the reservations of one instance. The zero value has none. The room's loop owns it.
type Reserved struct {
	held  map[wire.MemberID]reservation
	own   int32     // seats that only their own member can take
	group int32     // seats for group members, who join by name
	next  time.Time // when the first reservation expires; zero if there is none

	founder wire.MemberID // see peer.SeatFounder; 0 if there is none
}

type reservation struct {
	until time.Time
	own   int32 // 1 until the member has joined
	group int32
}

// Taken returns the number of reserved seats.
func (s *Reserved) Taken() int { return int(s.own + s.group) }

// Expire releases the expired reservations.
func (s *Reserved) Expire(now time.Time) {
	if s.next.IsZero() || now.Before(s.next) {
		return
	}
	s.next = time.Time{}
	for id, h := range s.held {
		if !now.Before(h.until) {
			s.remove(id, h)
		} else {
			s.next = timer.Earliest(s.next, h.until)
		}
	}
}

func (s *Reserved) remove(id wire.MemberID, h reservation) {
	s.own -= h.own
	s.group -= h.group
	delete(s.held, id)
}

// Reserve reserves seats for a member, replacing its previous reservation.
func (s *Reserved) Reserve(now time.Time, id wire.MemberID, group int) {
	if s.held == nil {
		s.held = map[wire.MemberID]reservation{}
	}
	s.remove(id, s.held[id])
	h := reservation{until: now.Add(directory.ReservedFor), own: 1, group: int32(group)}
	s.held[id] = h
	s.own += h.own
	s.group += h.group
	s.next = timer.Earliest(s.next, h.until)
}

// admit returns an error if a new member cannot take a seat. It may take its own, or one that is not reserved for
// another member. A repeated join needs none, nor does a spectator.
func (s *Reserved) admit(now time.Time, room Room, a *peer.Attach) *wire.Error {
	s.Expire(now)
	if a.Why != peer.WhyJoin || peer.IsSpectator(a.Member) || len(s.held) == 0 || room.Knows(a.Member) {
		return nil
	}
	h, sent := s.held[a.Member]
	if sent && h.own > 0 {
		s.own--
		h.own = 0
		if h.group == 0 {
			delete(s.held, a.Member)
		} else {
			s.held[a.Member] = h
		}
		return nil
	}
	l := room.Listing()
	if l.Members+l.Expected+int(s.own) >= l.Max {
		return &wire.Error{Code: wire.CodeRoomFull, RetryMS: uint32(max(s.next.Sub(now), time.Millisecond).Milliseconds()),
			Text: "the remaining seats are reserved"}
	}
	if l.Members+l.Expected+s.Taken() >= l.Max {
		s.useGroup()
	}
	return nil
}

// ReleaseRefused releases the seats of a group whose first member has not been admitted.
func (s *Reserved) ReleaseRefused(room Room, id wire.MemberID) {
	if h, ok := s.held[id]; ok && room.Member(rooms.MemberID(id)) == nil && !room.Needs().Undecided {
		s.remove(id, h)
	}
}

// useGroup consumes one seat that is reserved for a group member.
func (s *Reserved) useGroup() {
	for id, h := range s.held {
		if h.group == 0 {
			continue
		}
		h.group--
		s.group--
		s.held[id] = h
		if h.own+h.group == 0 {
			delete(s.held, id)
		}
		return
	}
}

// ReleaseTransferred releases the seats that matchmaking has reserved for groups that have now joined.
func (s *Reserved) ReleaseTransferred(room Room) {
	for id, h := range s.held {
		if room.IsNewcomer(id) {
			s.remove(id, h)
		}
	}
}

// Next returns when Expire must be called, or zero.
func (s *Reserved) Next() time.Time { return s.next }

// Of returns the number of seats that are reserved for a member and its group.
func (s *Reserved) Of(id wire.MemberID) int { return int(s.held[id].own + s.held[id].group) }

// Release releases the seats of a member that needs none.
func (s *Reserved) Release(id wire.MemberID) { s.remove(id, s.held[id]) }

// Check returns an error if a join cannot have a seat. It clears peer.SeatExisting if an earlier attempt of the join
// has got half way: it has created the room, has a reservation, or waits for the admit function. fresh means that a client
// has created the room, and nobody has used it yet.
func (s *Reserved) Check(now time.Time, room Room, a *peer.Attach, fresh bool) *wire.Error {
	founds := a.Seat.Has(peer.SeatFounder)
	if a.Seat.Has(peer.SeatExisting) {
		s.Expire(now)
		mayHaveCreated := founds && fresh
		if !mayHaveCreated && s.held[a.Member].own == 0 && !room.IsApplicant(a.Member) {
			return nil
		}
		a.Seat &^= peer.SeatExisting
	}
	if founds {
		if s.founder != 0 && s.founder != a.Member {
			return wire.Refuse(wire.CodeRoomExists, "room exists")
		}
		s.founder = a.Member
	}
	return s.admit(now, room, a)
}
