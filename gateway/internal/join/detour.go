package join

import (
	"slices"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/wire"
)

// seatSearchFor is how long a join looks for its seat while hosts are missing. It covers a failover.
const seatSearchFor = 3 * time.Second

var seatSearchPoll = retry.Backoff{Initial: 100 * time.Millisecond, Max: 500 * time.Millisecond, Jitter: 0.5}

// occasion says why a plan looks for the player's own seat, and so what follows if there is none.
type occasion uint8

const (
	beforeAdmission   occasion = iota // she is barred, or needs a place
	beforeMatchmaking                 // which would give her a second seat
	afterRoomLeft                     // which interrupts the main approach
	afterRoomExists                   // which has ended it
)

// detour is a look for the player's own seat.
type detour struct {
	occasion occasion
	failure  Outcome // of the main approach, if that has caused the detour
	visit    approach
	visiting bool
	rooms    []wire.RoomID // that may have the seat
	visited  int           // of rooms

	began    time.Time
	searches int
	complete bool // all hosts have responded to the last search
}

func (p *Plan) beginSearch(why occasion) Step {
	p.detour = detour{occasion: why, began: p.now}
	return p.step(searching, FindSeats)
}

func (p *Plan) searched(o Outcome) Step {
	d := &p.detour
	d.searches, d.complete = d.searches+1, o.Result == Succeeded
	for _, room := range o.Rooms {
		if !slices.Contains(d.rooms, room) && !slices.Contains(p.main.lookup.NotRooms, room) {
			d.rooms = append(d.rooms, room)
		}
	}
	return p.continueDetour()
}

// visitOne begins a detour to the room at which the main approach has failed.
func (p *Plan) visitOne(why occasion, room wire.RoomID, failure Outcome) Step {
	p.detour = detour{occasion: why, failure: failure}
	var ended wire.Epoch
	if why == afterRoomLeft {
		ended = p.at.Epoch
	}
	return p.beginVisit(room, ended)
}

// beginVisit looks for a room at an epoch above one that is known to have ended, or 0.
func (p *Plan) beginVisit(room wire.RoomID, ended wire.Epoch) Step {
	seat := p.request.Seat | peer.SeatExisting
	if !seat.Has(peer.SeatRepeated) { // no earlier request has created the room
		seat &^= peer.SeatFounder
	}
	p.detour.visit, p.detour.visiting = approach{lookup: directory.Request{Room: room, Mode: wire.ModeJoin, After: ended}, seat: seat}, true
	return p.beginAttempt()
}

func (p *Plan) visitFailed(o Outcome) Step {
	next, e := p.retry(o)
	if e == nil {
		return next
	}
	p.detour.visiting = false
	hasGone := e.Code == wire.CodeNoRoom || e.Code == wire.CodeRoomClosed
	switch {
	case p.detour.occasion == afterRoomExists && hasGone && p.memberships < maxMemberships: // her old member's leave may have closed it
		return p.beginMembership()
	case !rulesOutOtherRooms(e.Code):
		return p.continueDetour()
	case p.detour.occasion == beforeAdmission:
		return p.endDetour()
	}
	return p.membershipFailed(o.Result, e)
}

// rulesOutOtherRooms reports whether a visit's error means that the room has recognized the member, or cannot be asked for
// the moment.
func rulesOutOtherRooms(c wire.Code) bool {
	switch c {
	case wire.CodeReplaced, wire.CodeLeft, wire.CodeGraceOver, wire.CodeBusy, wire.CodeTimeout, wire.CodeUnavailable:
		return true
	}
	return false
}

// continueDetour visits the next room, or searches again for the hosts that were missing.
func (p *Plan) continueDetour() Step {
	d := &p.detour
	switch {
	case d.visited < len(d.rooms):
		d.visited++
		return p.beginVisit(d.rooms[d.visited-1], 0)
	case d.occasion == beforeMatchmaking && !d.complete && p.now.Sub(d.began) < seatSearchFor:
		return p.pause(pausingForSearch, seatSearchPoll, d.searches-1)
	}
	return p.endDetour()
}

// endDetour goes on without the player's own seat.
func (p *Plan) endDetour() Step {
	switch d := &p.detour; {
	case d.occasion == beforeAdmission && p.request.Barred != nil:
		return p.finish(p.request.Barred)
	case d.occasion == beforeAdmission:
		return p.step(awaitingPlace, AwaitPlace)
	case d.occasion == afterRoomLeft:
		return p.retryMain(d.failure)
	case d.occasion == afterRoomExists:
		return p.finish(d.failure.Err)
	case p.expired: // a lookup would still reserve a new seat, which the client's next request would prefer
		return p.finish(errSearchTimeout)
	}
	return p.beginAttempt()
}
