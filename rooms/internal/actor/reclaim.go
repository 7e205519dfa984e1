package actor

import (
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/rooms/internal/actor/journal"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
	"github.com/limpet-games/limpet/rooms/internal/actor/seating"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/rooms/internal/actor/userseat"
)

// OfferSeat responds to a join with peer.SeatReclaim if its user has a seat that is or may become available, and reports
// which. If there is only the seat of another join, that member leaves. If it returns reason.None, pass the join to Attach.
// It visits all members. With rooms.Kind.UserSeats, it is for every join.
func (r *Room) OfferSeat(now time.Time, p Port, a *peer.Attach) reason.Code {
	if !r.beginEvent(now) || r.Knows(a.Member) || r.checkAttach(*a) != nil {
		return reason.None
	}
	if m := r.members.SeatOf(a.User); m != nil {
		return r.offerUserSeat(p, m, a)
	}
	m, state := r.seating.Reclaim(a)
	switch state {
	case seating.Unavailable:
		return reason.None
	case seating.Superseded: // its user joins with other data or settings
		if r.dropSilent(m) {
			r.env.Record(journal.Entry{Kind: journal.Leave, Member: m.WireID})
			r.leave(m, 0, false)
		}
		return reason.None
	case seating.InDoubt:
		stream.Refuse(p, *a, seating.ErrSeatInDoubt)
		return reason.SeatInDoubt
	}
	return offer(p, m, a)
}

// offer refuses a join, and names the member that it may take.
func offer(p Port, m *member.Member, a *peer.Attach) reason.Code {
	w := peer.Who{Handle: p.Handle(), Member: a.Member, Generation: a.Generation}
	refusal := reason.HeldSeat.Append(peer.AppendRefused(nil, w, stream.Busy("the room holds a seat for the player")))
	p.Send(peer.KindRefused, peer.AppendHeldSeat(refusal, m.WireID), nil)
	return reason.HeldSeat
}

// vacate prepares an attach with peer.SeatTake, and reports whether it may proceed. It disconnects a silent client, so that
// the handler gets Dropped before Back.
func (r *Room) vacate(a *peer.Attach) bool {
	m := r.members.Get(a.Member)
	if m != nil && m == r.members.SeatOf(a.User) {
		return r.rare.seats.Claim(m, a) == userseat.Granted
	}
	if m == nil || r.seating.AvailabilityOf(m, a) < seating.Abandoned {
		return false
	}
	return m.Instance == a.Instance || r.dropSilent(m)
}

// dropSilent disconnects m if it is bound, and reports whether the room has kept it, and has not failed.
func (r *Room) dropSilent(m *member.Member) bool {
	if m.IsBound() {
		r.members.Out.ResendMissed()
		r.members.Out.SendReplaced(m, stream.ErrReplaced)
		r.drop([]*member.Member{m})
	}
	return r.env.Failure == nil && !m.Gone()
}
