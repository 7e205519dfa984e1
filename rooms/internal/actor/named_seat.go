package actor

import (
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

// namedSeat returns the seat that a token's claims name, or "".
func namedSeat(claims []byte) string { return grantIn(claims).Seat }

var errSeatTaken = wire.Refuse(wire.CodeRoomFull, "the seat named in the token is taken")

// checkNamedSeatFree returns an error if the named seat is taken or reserved. A
// disconnected member keeps its seat.
func (r *Room) checkNamedSeatFree(seat string) *wire.Error {
	if seat == "" {
		return nil
	}
	if r.seatHolder(seat) != nil || r.transfers.in.HoldsNamedSeat(seat) {
		return errSeatTaken
	}
	return nil
}

// seatHolder returns the member that has a named seat, or nil. The index
// may contain removed members.
func (r *Room) seatHolder(seat string) *member {
	s := r.ownSeating()
	if s.named == nil || len(s.named) > 2*len(r.members)+64 {
		s.named = map[string]wire.MemberID{}
		for _, m := range r.order {
			if !m.gone {
				r.noteSeat(m)
			}
		}
	}
	if m := r.members[s.named[seat]]; m != nil && m.identity.seat == seat {
		return m
	}
	return nil
}

// noteSeat adds m to the index, if that exists.
func (r *Room) noteSeat(m *member) {
	if s := r.seating; s != nil && s.named != nil && m.identity.seat != "" {
		s.named[m.identity.seat] = m.id
	}
}

// checkNamedSeat returns an error if the token of a member's new connection
// names a different seat.
func (m *member) checkNamedSeat(a peer.Attach) *wire.Error {
	if seat := namedSeat(a.Claims); seat != "" && seat != m.identity.seat {
		return wire.Refuse(wire.CodeUnauthorized, "the token is for another seat")
	}
	return nil
}

// savedSeat is a member's seat in a checkpoint.
type savedSeat struct {
	_    struct{} `cbor:",toarray"`
	ID   wire.MemberID
	Seat string
}

func (r *Room) seats() (all []savedSeat) {
	for _, m := range r.order {
		if !m.gone && m.identity.seat != "" {
			all = append(all, savedSeat{ID: m.id, Seat: m.identity.seat})
		}
	}
	return all
}

func (r *Room) restoreSeats(all []savedSeat) {
	for _, s := range all {
		if m := r.members[s.ID]; m != nil && len(s.Seat) <= peer.MaxClaims {
			m.identity = newIdentity(m.identity.user, m.identity.claims, s.Seat)
			r.noteSeat(m)
		}
	}
}
