package actor

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms/internal/actor/creator"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/wire"
)

// This file keeps a room for those whom it was made for. A room that the backend has made admits only ticket holders
// from its first ticket on, as long as it is private.

// setAccess applies Config.Access to a new room.
func (r *Room) setAccess(a creator.Access) {
	r.private = a != creator.Public
	hasOwnDoor := r.cfg.Kind.PerUser || len(r.cfg.Kind.Names) > 0
	if a >= creator.AwaitsTickets && !hasOwnDoor {
		r.ownSeating().Access = a
	}
}

// TicketIssued tells the room that the backend is about to hand out a ticket for it, which may leave once the promise is
// durable.
func (r *Room) TicketIssued(now time.Time) commit.Promise {
	if r.beginEvent(now) && r.requireTickets() {
		r.seating.ticketed = r.commit.Unjournaled()
	}
	if r.seating == nil {
		return commit.Promise{}
	}
	return r.seating.ticketed
}

// requireTickets closes a room that awaits tickets to everybody else, and reports whether that is a change.
func (r *Room) requireTickets() bool {
	if r.seating.get().Access != creator.AwaitsTickets {
		return false
	}
	r.seating.Access = creator.Ticketed
	r.commit.Changed()
	return true
}

// noteTicket is for a ticket that is older than its room, or was issued while the room was unreachable.
func (r *Room) noteTicket(claims []byte) {
	if r.seating.get().Access == creator.AwaitsTickets && grantIn(claims).isTicket() {
		r.requireTickets()
	}
}

var errNoTicket = wire.Refuse(wire.CodeUnauthorized, "the room admits only players with a ticket")

// checkTicket returns an error if a player or a spectator lacks the ticket that the room requires. A token of the game's
// own that names the room counts as one.
func (r *Room) checkTicket(a *peer.Attach) *wire.Error {
	if r.needsTickets() && !slices.Contains(grantIn(a.Claims).Rooms, r.cfg.Room) {
		return errNoTicket
	}
	return nil
}

var errTicketInUse = wire.Refuse(wire.CodeRoomFull, "the ticket's player is in the room already")

// checkTicketFree keeps a ticket holder's second tab from taking the seat that another holder needs. A ticket that names a
// seat has its own check.
func (r *Room) checkTicketFree(a *peer.Attach) *wire.Error {
	plays := func(m *member) bool {
		return !m.gone && m.port != nil && m.identity.user == a.User && m.instance != a.Instance
	}
	if r.needsTickets() && namedSeat(a.Claims) == "" && slices.ContainsFunc(r.order, plays) {
		return errTicketInUse
	}
	return nil
}

func (r *Room) needsTickets() bool { return r.private && r.seating.get().Access == creator.Ticketed }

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
