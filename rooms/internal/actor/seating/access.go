package seating

import (
	"encoding/json"
	"slices"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms/internal/actor/creator"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/wire"
)

// This file keeps a room for those whom it was made for. A room that the backend has made admits only ticket holders
// from its first ticket on, as long as it is private.

// SetAccess says whom a new room is for.
func (s *Seating) SetAccess(a creator.Access) {
	s.private = a != creator.Public
	hasOwnDoor := s.env.Kind.PerUser || len(s.env.Kind.Names) > 0
	if a >= creator.AwaitsTickets && !hasOwnDoor {
		s.ownRare().Access = a
	}
}

// TicketIssued tells the room that the backend is about to hand out a ticket for it, which may leave once the promise is
// durable.
func (s *Seating) TicketIssued() commit.Promise {
	if s.env.Failure == nil && s.requireTickets() {
		s.rare.ticketed = s.env.Commit.Unjournaled()
	}
	if s.rare == nil {
		return commit.Promise{}
	}
	return s.rare.ticketed
}

// requireTickets closes a room that awaits tickets to everybody else, and reports whether that is a change.
func (s *Seating) requireTickets() bool {
	if s.rare.get().Access != creator.AwaitsTickets {
		return false
	}
	s.rare.Access = creator.Ticketed
	s.env.Commit.Changed()
	return true
}

// NoteTicket is for a ticket that is older than its room, or was issued while the room was unreachable.
func (s *Seating) NoteTicket(claims []byte) {
	if s.rare.get().Access == creator.AwaitsTickets && grantIn(claims).isTicket() {
		s.requireTickets()
	}
}

var errNoTicket = wire.Refuse(wire.CodeUnauthorized, "the room admits only players with a ticket")

// CheckTicket returns an error if a player or a spectator lacks the ticket that the room requires. A token of the game's
// own that names the room counts as one.
func (s *Seating) CheckTicket(a *peer.Attach) *wire.Error {
	if s.needsTickets() && !slices.Contains(grantIn(a.Claims).Rooms, s.env.Room) {
		return errNoTicket
	}
	return nil
}

var errTicketInUse = wire.Refuse(wire.CodeRoomFull, "the ticket's player is in the room already")

// CheckTicketFree keeps a ticket holder's second tab from taking the seat that another holder needs. A ticket that names a
// seat has its own check.
func (s *Seating) CheckTicketFree(a *peer.Attach) *wire.Error {
	plays := func(m *member.Member) bool {
		return !m.Gone() && m.IsBound() && m.Identity.User == a.User && m.Instance != a.Instance
	}
	if s.needsTickets() && NamedSeat(a.Claims) == "" && slices.ContainsFunc(s.members.Recent(), plays) {
		return errTicketInUse
	}
	return nil
}

func (s *Seating) needsTickets() bool { return s.private && s.rare.get().Access == creator.Ticketed }

// grant is the claim "limpet" of a token.
type grant struct {
	Rooms              []wire.RoomID
	Seat               string
	Incarnation, After wire.Incarnation
}

func (g grant) isTicket() bool { return g.Incarnation != 0 || g.After != 0 }

func grantIn(claims []byte) grant {
	if len(claims) == 0 {
		return grant{}
	}
	var c struct{ Limpet grant }
	_ = json.Unmarshal(claims, &c) // a gateway has verified the token, and a claim of another form grants nothing
	return c.Limpet
}
