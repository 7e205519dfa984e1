package actor

import (
	"errors"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/sys/recent"
	"github.com/limpet-games/limpet/rooms/internal/commit"
	"github.com/limpet-games/limpet/rooms/internal/deadline"
	"github.com/limpet-games/limpet/wire"
	"github.com/limpet-games/limpet/wire/peer"
)

// Guest is a member in transit between two rooms. It is part of the checkpoint
// format.
type Guest struct {
	_    struct{} `cbor:",toarray"`
	ID   wire.MemberID
	Gen  wire.Generation // generation with which it arrives
	Seat string          // see named_seat.go
	Data []byte          // for Join
}

// seatReservation is a seat that this room holds for a guest. It is part of the
// checkpoint format.
type seatReservation struct {
	_     struct{} `cbor:",toarray"`
	Guest Guest
	From  wire.RoomID
	Hold  time.Duration
	until time.Time
	least wire.Generation // lowest generation that can take the seat; at least Guest.Gen
}

// maxExpired limits the expired seats that can be renewed; the oldest is
// evicted. It is at least the capacity of pastMembers.
const maxExpired = 1024

// expiredSeat is a seat that its guest did not take in time, perhaps because
// the source room was down. It is part of the checkpoint format.
type expiredSeat struct {
	_     struct{} `cbor:",toarray"`
	ID    wire.MemberID
	Gen   wire.Generation // as in the seat request
	Least wire.Generation // as in seatReservation
}

// arrivalRoom is what arrivals needs of its room.
type arrivalRoom interface {
	HasReceipt(id wire.Instance) bool
	hasAdmitted(g Guest) bool
	checkSeat(named string, ignoreLock bool) *wire.Error
	seatReserved(id wire.MemberID)
	seatExpired(id wire.MemberID)
}

// arrivals is the target side of a room's transfers. It reserves, renews and
// expires seats, and remembers past members so that an old token or a repeated
// request cannot admit them again.
type arrivals struct {
	room   arrivalRoom
	commit *commit.Log
	grace  time.Duration

	active     bool // the room has taken part in a transfer, on either side
	seats      []seatReservation
	saved      commit.Promise // covers the latest reservation
	expired    []expiredSeat
	past       pastMembers
	createdBy  wire.Instance // the seat request that created the room, if any
	joinerFrom wire.RoomID   // the source room of the member that is joining

	newcomers []newcomer    // see newcomers.go
	group     *joiningGroup // nil unless an offer is being handled
}

// reserve finds or reserves a seat for each guest of a request.
func (a *arrivals) reserve(now time.Time, from wire.RoomID, o *SeatRequest) (resp SeatResponse) {
	for _, g := range o.Guests {
		switch x, e := a.seatFor(now, from, o, g); {
		case e != nil:
			resp.Refused = append(resp.Refused, Refusal{ID: g.ID, Text: e.Text})
		case x == nil:
			resp.Come = append(resp.Come, g.ID)
		default:
			resp.Gen = max(resp.Gen, x.least)
			if o.Renew {
				x.until = now.Add(x.Hold)
			}
		}
	}
	return resp
}

// seatFor finds or reserves a guest's seat. It returns nil, nil if the guest is
// no longer expected. Generations order a member's transfers: each transfer has
// a higher generation than all earlier ones.
func (a *arrivals) seatFor(now time.Time, from wire.RoomID, o *SeatRequest, g Guest) (*seatReservation, *wire.Error) {
	x, missed := a.seatOf(g.ID), a.expiredSeatOf(g.ID)
	if a.room.hasAdmitted(g) || a.past.arrived(g) {
		return nil, nil
	}
	add := func(least wire.Generation, ignoreLock bool) (*seatReservation, *wire.Error) {
		hold := max(o.Hold, a.grace)
		return a.add(seatReservation{Guest: g, From: from, Hold: hold, until: now.Add(hold), least: least}, ignoreLock)
	}
	if o.Incarnation != 0 { // g.Gen is the generation of the guest's token
		switch {
		case x != nil && x.least <= g.Gen:
			return x, nil
		case o.Renew && missed != nil && missed.Least <= g.Gen:
			g.Gen = missed.Gen
			return add(missed.Least, true)
		}
		return nil, nil
	}
	// This may be a late duplicate for a member that the room has forgotten. Its
	// old tokens must not take the seat.
	least := g.Gen
	if o.ID != (wire.Instance{}) { // older hosts ignore the response's Gen
		least = max(least, a.past.firstGeneration())
	}
	switch {
	case x != nil && x.Guest.Gen > g.Gen || missed != nil && missed.Gen > g.Gen:
		return nil, nil
	case x != nil && x.Guest.Gen == g.Gen:
		if least < x.least { // the source room has migrated to an older host
			x.least, a.saved = least, a.commit.Unjournaled()
		}
		return x, nil
	case missed != nil && missed.Gen == g.Gen:
		return add(min(least, missed.Least), true)
	case x != nil: // reserved by a late duplicate
		a.release(g.ID)
	}
	return add(least, a.createdFor(o))
}

// createdFor reports whether o created the room.
func (a *arrivals) createdFor(o *SeatRequest) bool {
	return isSeatRequestID(o.ID) && (a.createdBy == o.ID || a.room.HasReceipt(o.ID)) // older hosts keep a receipt
}

// add reserves x if the room has a seat for it.
func (a *arrivals) add(x seatReservation, ignoreLock bool) (*seatReservation, *wire.Error) {
	if e := a.room.checkSeat(x.Guest.Seat, ignoreLock); e != nil {
		return nil, e
	}
	a.active = true
	a.room.seatReserved(x.Guest.ID)
	a.seats = append(a.seats, x)
	a.saved = a.commit.Unjournaled()
	return &a.seats[len(a.seats)-1], nil
}

// seatOf returns the seat that is reserved for a member, or nil.
func (a *arrivals) seatOf(id wire.MemberID) *seatReservation {
	if i := slices.IndexFunc(a.seats, func(x seatReservation) bool { return x.Guest.ID == id }); i >= 0 {
		return &a.seats[i]
	}
	return nil
}

func (a *arrivals) expiredSeatOf(id wire.MemberID) *expiredSeat {
	if i := slices.IndexFunc(a.expired, func(x expiredSeat) bool { return x.ID == id }); i >= 0 {
		return &a.expired[i]
	}
	return nil
}

// match returns the reservation that an attach may take, or nil.
func (a *arrivals) match(at peer.Attach) *seatReservation {
	if x := a.seatOf(at.Member); x != nil && at.Generation >= x.least && at.Why != peer.WhyJoin {
		return x
	}
	return nil
}

// isStale reports whether an attach without a matching reservation uses the
// token of a membership that has ended.
func (a *arrivals) isStale(at peer.Attach) bool {
	return a.past.has(at.Member) || at.Why != peer.WhyJoin && a.past.forgot(at.Generation) || a.seatOf(at.Member) != nil
}

// holdsNamedSeat reports whether a guest has reserved the named seat.
func (a *arrivals) holdsNamedSeat(seat string) bool {
	return slices.ContainsFunc(a.seats, func(x seatReservation) bool { return x.Guest.Seat == seat })
}

func (a *arrivals) release(id wire.MemberID) {
	a.seats = slices.DeleteFunc(a.seats, func(x seatReservation) bool { return x.Guest.ID == id })
}

func (a *arrivals) forgetExpired(id wire.MemberID) {
	a.expired = slices.DeleteFunc(a.expired, func(x expiredSeat) bool { return x.ID == id })
}

// remember records the end of a membership, if the room takes part in transfers.
func (a *arrivals) remember(id wire.MemberID, gen wire.Generation) {
	if a.active {
		a.past.add(pastMember{ID: id, Gen: gen})
	}
}

// expire releases the seats of guests that did not arrive in time.
func (a *arrivals) expire(now time.Time) {
	if len(a.seats) == 0 {
		return
	}
	a.seats = slices.DeleteFunc(a.seats, func(x seatReservation) bool {
		late := !x.until.After(now)
		if late {
			a.room.seatExpired(x.Guest.ID)
			a.past.add(pastMember{ID: x.Guest.ID, Gen: x.least, NoShow: true})
			a.expired = recent.Append(a.expired, expiredSeat{ID: x.Guest.ID, Gen: x.Guest.Gen, Least: x.least}, maxExpired)
		}
		return late
	})
}

// next returns when the next reservation expires, or zero if there is none.
func (a *arrivals) next() (next time.Time) {
	for _, x := range a.seats {
		next = deadline.Earlier(next, x.until)
	}
	return next
}

// savedTransfers is the transfer state in a checkpoint, other than the
// transfers and reservations themselves. Older builds ignore it.
type savedTransfers struct {
	Past      pastMembers       `cbor:"1,keyasint"`
	Least     []wire.Generation `cbor:"2,keyasint,omitempty"` // for each of saved.Expected
	Expired   []expiredSeat     `cbor:"3,keyasint,omitempty"`
	CreatedBy wire.Instance     `cbor:"4,keyasint,omitzero"`
}

// save returns the state other than the seats for a checkpoint, or nil if the
// room has taken part in no transfer.
func (a *arrivals) save() *savedTransfers {
	if !a.active {
		return nil
	}
	s := &savedTransfers{Past: a.past, Expired: a.expired, CreatedBy: a.createdBy}
	for _, x := range a.seats {
		s.Least = append(s.Least, x.least)
	}
	return s
}

// restore loads the state of a checkpoint. Each reservation gets its full time
// again.
func (a *arrivals) restore(now time.Time, seats []seatReservation, s *savedTransfers) error {
	if len(s.Past.Recent) > 2*pastBlock || max(s.Past.Floor, s.Past.NextFloor) > maxFloor {
		return errors.New("restore past members: out of range")
	}
	a.seats, a.past, a.createdBy, a.expired = seats, s.Past, s.CreatedBy, newest(s.Expired, maxExpired)
	for i := range a.seats {
		x := &a.seats[i]
		if x.until, x.least = now.Add(x.Hold), x.Guest.Gen; i < len(s.Least) {
			x.least = s.Least[i]
		}
	}
	return nil
}
