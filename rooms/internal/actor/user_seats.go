package actor

import (
	"errors"
	"fmt"
	"time"
	"unicode/utf8"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/journal"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
	"github.com/limpet-games/limpet/rooms/internal/actor/membership"
	"github.com/limpet-games/limpet/rooms/internal/actor/seating"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/rooms/internal/actor/userseat"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/wire"
)

// This file carries out the decisions of package userseat.

// SeatUser implements rooms.SeatUser.
func (h *handlerRoom) SeatUser(user string) (rooms.Member, error) {
	r := h.r
	if m := r.members.SeatOf(user); m != nil {
		return m, nil
	}
	switch err := r.calls.CheckLasting(); {
	case err != nil:
		return nil, fmt.Errorf("seat a user: %w", err)
	case r.rare.seats == nil:
		return nil, errors.New("seat a user: the kind does not set UserSeats")
	case r.env.Closed():
		return nil, errors.New("seat a user: the room has closed")
	case user == "" || len(user) > wire.MaxUserLen || !utf8.ValidString(user) || r.seating.CheckOwner(user) != nil:
		return nil, rooms.Refuse("no such user can have a seat here")
	case r.seating.CheckSeatFree() != nil:
		return nil, noSeatError{}
	}
	m := r.members.New(r.rare.seats.NewID(user), member.NewIdentity(user, nil, ""))
	r.members.Add(m)
	r.setAway(m)
	return m, nil
}

// noSeatError is rooms.ErrFull as a refusal, which a route can return to its player.
type noSeatError struct{}

func (noSeatError) Error() string     { return rooms.ErrFull.Error() }
func (e noSeatError) Unwrap() []error { return []error{rooms.ErrFull, rooms.Refuse(e.Error())} }

// offerUserSeat is OfferSeat for a join whose user has the seat m.
func (r *Room) offerUserSeat(p Port, m *member.Member, a *peer.Attach) reason.Code {
	completesOnly := a.Seat.Has(peer.SeatExisting) && !a.Seat.Has(peer.SeatReclaim)
	if completesOnly || seating.CheckNamedSeat(m, *a) != nil {
		return reason.None
	}
	switch r.rare.seats.Claim(m, a) {
	case userseat.Granted:
		return offer(p, m, a)
	case userseat.Overtaken:
		return reason.None
	case userseat.Forgotten:
		r.release(m, r.env.Commit.BeforeOutput, wire.CodeLeft, "")
	case userseat.Pending:
	}
	stream.Refuse(p, *a, seating.ErrSeatInDoubt)
	return reason.SeatInDoubt
}

// checkNoSeat returns an error if the user of a new member has a seat.
func (r *Room) checkNoSeat(a *peer.Attach, how membership.Outcome) error {
	m := r.members.SeatOf(a.User)
	if m == nil {
		return nil
	}
	if how != membership.Join || r.rare.seats.IsOvertaken(m, a) { // such as a join that a restore has undone
		return stream.ErrReplaced
	}
	if e := seating.CheckNamedSeat(m, *a); e != nil {
		return e
	}
	return seating.ErrSeatInDoubt // she has got the seat while this join waited for the admit function, so it asks again
}

// whyReplaced returns the error for a connection that does not get m.
func (r *Room) whyReplaced(m *member.Member, d membership.Decision) error {
	switch released, saved := r.rare.seats.Released(m); {
	case !released:
		return replacedError(d)
	case !saved:
		return stream.Busy("the room is saving")
	}
	return wire.Refuse(wire.CodeLeft, "the client has left the room")
}

// StepAway handles a member's final input if its client wants to keep a seat that belongs to its user. Any other member leaves.
//
// The input is not counted, so a room that is restored to before it gets it again.
func (r *Room) StepAway(now time.Time, p Port, w peer.Who, n wire.Input) {
	if m := r.members.Get(w.Member); m == nil || !r.members.OwnsSeat(m) {
		r.Leave(now, p, w, n)
	} else if r.nextInput(now, p, w, n) != nil {
		r.release(m, r.responses.PromiseLeave, wire.CodeLeft, "")
	}
}

// Expel removes a member on behalf of an operator, like AdminKick. A seat that belongs to a user only loses its holder.
func (r *Room) Expel(now time.Time, id wire.MemberID, why string) (saved commit.Promise, ok bool) {
	m := r.members.Get(id)
	if m == nil || !r.members.OwnsSeat(m) {
		return r.AdminKick(now, id, why)
	}
	if !r.beginEvent(now) || !r.env.Runs() {
		return saved, false
	}
	r.release(m, r.env.Commit.BeforeOutput, wire.CodeKicked, stream.Reason(why))
	return r.env.Commit.Current(), true
}

// release takes a user's seat from its holder, whose tokens no longer count. A connection is told once promise's result is
// durable.
func (r *Room) release(m *member.Member, promise func() commit.Promise, code wire.Code, text string) {
	r.env.Record(journal.ReleaseOf(m.WireID))
	wasBound := m.IsBound()
	r.members.Out.SendRemoval(m, code, text, promise())
	if wasBound {
		m.Unbind()
		r.setAway(m)
	}
	if m.HasCome() {
		r.setHolder(m, m.Gen+2, wire.Instance{}, m.Identity.Claims) // the previous generation would still be valid
		m.Proved = m.Gen
		r.calls.Forget(m.WireID)
	}
	if wasBound {
		r.calls.Dropped(m)
	}
}
