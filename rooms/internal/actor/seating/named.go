package seating

import (
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
	"github.com/limpet-games/limpet/wire"
)

// NamedSeat returns the seat that a token's claims name, or "".
func NamedSeat(claims []byte) string { return grantIn(claims).Seat }

// ErrSeatTaken refuses a token whose seat somebody else has.
var ErrSeatTaken = wire.Refuse(wire.CodeRoomFull, "the seat named in the token is taken")

// CheckNamedSeatFree returns an error if the named seat is taken or reserved. A
// disconnected member keeps its seat.
func (s *Seating) CheckNamedSeatFree(seat string) *wire.Error {
	if seat == "" {
		return nil
	}
	if s.seatHolder(seat) != nil || s.members.Transit.In.HoldsNamedSeat(seat) {
		return ErrSeatTaken
	}
	return nil
}

// seatHolder returns the member that has a named seat, or nil. The index
// may contain removed members.
func (s *Seating) seatHolder(seat string) *member.Member {
	x := s.ownRare()
	if x.named == nil || len(x.named) > 2*s.members.Len()+64 {
		x.named = map[string]wire.MemberID{}
		for _, m := range s.members.Recent() {
			if !m.Gone() {
				s.NoteSeat(m)
			}
		}
	}
	if m := s.members.Get(x.named[seat]); m != nil && m.Identity.Seat == seat {
		return m
	}
	return nil
}

// NoteSeat adds m to the index, if that exists.
func (s *Seating) NoteSeat(m *member.Member) {
	if x := s.rare; x != nil && x.named != nil && m.Identity.Seat != "" {
		x.named[m.Identity.Seat] = m.WireID
	}
}

// CheckNamedSeat returns an error if the token of a member's new connection
// names a different seat.
func CheckNamedSeat(m *member.Member, a peer.Attach) *wire.Error {
	if seat := NamedSeat(a.Claims); seat != "" && seat != m.Identity.Seat {
		return wire.Refuse(wire.CodeUnauthorized, "the token is for another seat")
	}
	return nil
}
