package transfer

import (
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/recent"
	"github.com/limpet-games/limpet/rooms/internal/actor/deadline"
	"github.com/limpet-games/limpet/rooms/internal/actor/membership"
	"github.com/limpet-games/limpet/rooms/internal/kind/compat"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/wire"
)

// Seat is a reservation for a member. It is part of the
// checkpoint format.
type Seat struct {
	_      struct{} `cbor:",toarray"`
	Member Member
	From   wire.RoomID
	Hold   time.Duration
	Author compat.ID `cbor:"-"` // of Member.Data
	until  time.Time
	least  membership.Number // lowest number with which the member can take the seat; at least Member.Stay
}

// maxExpired limits the expired seats that can be renewed; the oldest is
// evicted. It is at least the capacity of pastMembers.
const maxExpired = 1024

// expiredSeat is a seat that its member did not take in time, perhaps because
// the source room was down. It is part of the checkpoint format.
type expiredSeat struct {
	_     struct{} `cbor:",toarray"`
	ID    wire.MemberID
	Stay  membership.Number // as in the seat request
	Least membership.Number // as in Seat
}

// Target is what Incoming needs of its room.
type Target interface {
	// EventEpoch returns the epoch of the current event. In a replay, that is the original one.
	EventEpoch() wire.Epoch
	HasReceipt(id wire.Instance) bool
	// HasAdmitted reports whether x is a member, or has arrived and is already being
	// transferred again.
	HasAdmitted(x Member) bool
	// CheckSeat returns an error if there is no seat for a member. named is the seat
	// that its token names, if any.
	CheckSeat(named string, ignoreLock bool) *wire.Error
	SeatReserved(id wire.MemberID)
	SeatExpired(id wire.MemberID)
	// Unconfirmed reports whether a source has yet to confirm the outcome of its message n.
	Unconfirmed(from mail.Address, n uint64) bool
	ExtendGrace(id wire.MemberID)
}

// Incoming is the target side of a room's transfers. It reserves, renews and
// expires seats, and remembers past members so that an old token or a repeated
// request cannot admit them again. The zero value has no seats, and reserves none.
// It is not safe for concurrent use.
type Incoming struct {
	// CreatedBy is the ID of the request that created the room, if a transfer did.
	CreatedBy wire.Instance

	room   Target
	commit *commit.Log
	grace  time.Duration

	active    bool // see Activate
	seats     []Seat
	saved     commit.Promise // covers the latest reservation
	expired   []expiredSeat
	past      pastMembers
	newcomers []newcomer
}

// NewIncoming returns the target side of a room whose Grace is grace.
func NewIncoming(room Target, log *commit.Log, grace time.Duration) Incoming {
	return Incoming{room: room, commit: log, grace: grace}
}

// Activate records that the room takes part in a transfer, on either side. From
// then on it remembers its past members.
func (a *Incoming) Activate() { a.active = true }

// Seats returns the number of reserved seats.
func (a *Incoming) Seats() int { return len(a.seats) }

// Reserve finds or reserves a seat for each member of a request. The
// response is valid once the promise is durable.
func (a *Incoming) Reserve(now time.Time, from wire.RoomID, o *SeatRequest) (resp SeatResponse, p commit.Promise) {
	for _, g := range o.Members {
		switch x, e := a.seatFor(now, from, o, g); {
		case e != nil:
			resp.Refused = append(resp.Refused, Refusal{ID: g.ID, Text: e.Text})
		case x == nil:
			resp.Come = append(resp.Come, g.ID)
		default:
			resp.Stay = max(resp.Stay, x.least)
			if o.Renew {
				x.until = now.Add(x.Hold)
			}
		}
	}
	if o.Incarnation == 0 && len(resp.Come)+len(resp.Refused) > 0 { // a write proves that this instance is not superseded
		return resp, a.commit.Unjournaled()
	}
	return resp, a.saved
}

// seatFor finds or reserves a member's seat. It returns nil, nil if the member is
// no longer expected. The numbers of their stays order a member's transfers.
func (a *Incoming) seatFor(now time.Time, from wire.RoomID, o *SeatRequest, g Member) (*Seat, *wire.Error) {
	x, missed := a.SeatOf(g.ID), a.expiredSeatOf(g.ID)
	if a.room.HasAdmitted(g) || a.past.arrived(g) {
		return nil, nil
	}
	add := func(least membership.Number, ignoreLock bool) (*Seat, *wire.Error) {
		hold := max(o.Hold, a.grace)
		return a.add(Seat{Member: g, From: from, Hold: hold, Author: o.Author, until: now.Add(hold), least: least}, ignoreLock)
	}
	if o.Incarnation != 0 { // g.Stay is final, and the member's token has it
		switch {
		case x != nil && x.least <= g.Stay:
			return x, nil
		case o.Renew && missed != nil && missed.Least <= g.Stay:
			g.Stay = missed.Stay
			return add(missed.Least, true)
		}
		return nil, nil
	}
	// This may be a late duplicate for a member that the room has forgotten. Its
	// old tokens must not take the seat.
	least := g.Stay
	if o.followsResponse() {
		least = max(least, a.LeastStay(g.ID))
	}
	expectsLaterStay := x != nil && x.Member.Stay > g.Stay
	missedLaterStay := missed != nil && missed.Stay > g.Stay
	switch {
	case expectsLaterStay, missedLaterStay:
		return nil, nil
	case x != nil && x.Member.Stay == g.Stay:
		if least < x.least { // a repeated offer without an ID
			x.least, a.saved = least, a.commit.Unjournaled()
		}
		return x, nil
	case missed != nil && missed.Stay == g.Stay:
		return add(min(least, missed.Least), true)
	case x != nil: // reserved by a late duplicate
		a.Release(g.ID)
	}
	return add(least, a.CreatedFor(o.ID))
}

// CreatedFor reports whether the request id created the room.
func (a *Incoming) CreatedFor(id wire.Instance) bool {
	return IsRequestID(id) && (a.CreatedBy == id || a.hasReceiptOfCreation(id))
}

// add reserves x if the room has a seat for it.
func (a *Incoming) add(x Seat, ignoreLock bool) (*Seat, *wire.Error) {
	if e := a.room.CheckSeat(x.Member.Seat, ignoreLock); e != nil {
		return nil, e
	}
	a.active = true
	a.room.SeatReserved(x.Member.ID)
	a.seats = append(a.seats, x)
	a.saved = a.commit.Unjournaled()
	return &a.seats[len(a.seats)-1], nil
}

// SeatOf returns the seat that is reserved for a member, or nil.
func (a *Incoming) SeatOf(id wire.MemberID) *Seat {
	if i := slices.IndexFunc(a.seats, func(x Seat) bool { return x.Member.ID == id }); i >= 0 {
		return &a.seats[i]
	}
	return nil
}

func (a *Incoming) expiredSeatOf(id wire.MemberID) *expiredSeat {
	if i := slices.IndexFunc(a.expired, func(x expiredSeat) bool { return x.ID == id }); i >= 0 {
		return &a.expired[i]
	}
	return nil
}

// HoldsNamedSeat reports whether a member has reserved the named seat.
func (a *Incoming) HoldsNamedSeat(seat string) bool {
	return slices.ContainsFunc(a.seats, func(x Seat) bool { return x.Member.Seat == seat })
}

// Hold extends the reservation of a member that has one.
func (a *Incoming) Hold(id wire.MemberID, until time.Time) {
	x := a.SeatOf(id)
	x.until = deadline.NotBefore(x.until, until)
}

// Release frees a member's reserved seat, if it has one.
func (a *Incoming) Release(id wire.MemberID) {
	a.seats = slices.DeleteFunc(a.seats, func(x Seat) bool { return x.Member.ID == id })
}

// ForgetExpired keeps an expired seat from being renewed.
func (a *Incoming) ForgetExpired(id wire.MemberID) {
	a.expired = slices.DeleteFunc(a.expired, func(x expiredSeat) bool { return x.ID == id })
}

// Expire releases the seats of members that did not arrive in time.
func (a *Incoming) Expire(now time.Time) {
	if len(a.seats) == 0 {
		return
	}
	a.seats = slices.DeleteFunc(a.seats, func(x Seat) bool {
		late := !x.until.After(now)
		if late {
			a.room.SeatExpired(x.Member.ID)
			a.barTokens(x.Member.ID, x.least.FirstGeneration())
			a.expired = recent.Append(a.expired, expiredSeat{ID: x.Member.ID, Stay: x.Member.Stay, Least: x.least}, maxExpired)
		}
		return late
	})
}

// Next returns when the next reservation expires, or zero if there is none.
func (a *Incoming) Next() (next time.Time) {
	for _, x := range a.seats {
		next = deadline.Earlier(next, x.until)
	}
	return next
}
