package seating

import (
	"math/rand/v2"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/wire"
)

// A user who has lost her resume token can reclaim her seat with a join. Gateways
// match responses by member ID, so that takes two attaches: the room answers
// peer.SeatReclaim with the ID, and the gateway asks for that with peer.SeatTake.
//
// Invariant: a member goes only to the same join of its own user, and is never taken
// from another client that responds. A killed app may still seem connected, so the room
// probes such a client, while the gateway repeats the first attach. Nothing here is saved.

const (
	// silentAfter is how long a client has to respond to the probe.
	silentAfter = 3 * time.Second
	// maxPollGap is the longest pause between a gateway's attaches. After a longer one
	// the check starts again, because the room or the network may have stood still.
	maxPollGap = time.Second
)

// The errors for a join that reclaims a seat.
var (
	ErrNoSeat      = reason.With(wire.Refuse(wire.CodeRoomFull, "the room holds no seat for the player"), reason.NoSeat)
	ErrSeatInDoubt = reason.With(stream.Busy("the player's other connection is being checked"), reason.SeatInDoubt)
	// ErrClosing makes the gateway ask until the room has gone, which the leave of the player's old member may have closed.
	ErrClosing = reason.With(stream.Busy("the room is closing"), reason.SeatInDoubt)
)

// reclaim is what the room knows about the attempts to reclaim one member.
type reclaim struct {
	offeredTo wire.MemberID // the ID that the last join would have had as a new member
	check     clientCheck
}

// clientCheck tells whether a member's client is alive.
type clientCheck struct {
	gen           wire.Generation // of the connection
	applied       wire.Input      // at the start; a client that sends inputs is alive too
	began, polled time.Time
	echoed        bool
}

func (s *Seating) ownReclaim(m *member.Member) *reclaim {
	x := s.ownRare()
	if x.reclaims == nil {
		x.reclaims = map[wire.MemberID]*reclaim{}
	}
	if x.reclaims[m.WireID] == nil {
		x.reclaims[m.WireID] = new(reclaim)
	}
	return x.reclaims[m.WireID]
}

// reclaimOf returns a member's record, or nil. x may be nil.
func (x *rare) reclaimOf(id wire.MemberID) *reclaim {
	if x == nil {
		return nil
	}
	return x.reclaims[id]
}

// Availability is whether a join may take a member. A higher one is preferred.
type Availability uint8

// The values of Availability.
const (
	Unavailable Availability = iota
	Superseded               // like abandoned, but it belongs to another join
	InDoubt                  // its client has not responded yet
	Abandoned                // its client is disconnected or silent
	TakenBefore              // an earlier attempt of the join may have it
)

// Reclaim returns the member that a join would rather take than any other, and whether it may. It visits all members.
func (s *Seating) Reclaim(a *peer.Attach) (best *member.Member, state Availability) {
	for m := range s.members.Each {
		if v := s.AvailabilityOf(m, a); v > state {
			best, state = m, v
		}
	}
	if state >= Abandoned {
		s.ownReclaim(best).offeredTo = a.Member
	}
	return best, state
}

// AvailabilityOf determines whether a join may take m, and probes its client if necessary.
func (s *Seating) AvailabilityOf(m *member.Member, a *peer.Attach) Availability {
	switch v := s.availabilityToUser(m, a); {
	case v < Abandoned, s.isSameJoin(m, a):
		return v
	case v == Abandoned && !m.InTransit():
		return Superseded
	}
	return Unavailable
}

// isSameJoin reports whether a has the data that m has joined with, and no other settings than the room.
func (s *Seating) isSameJoin(m *member.Member, a *peer.Attach) bool {
	x := s.rare.get()
	settingsUnknown := x.Creator != 0 && x.Settings == 0
	if a.Settings != 0 && a.Settings != x.Settings && !settingsUnknown {
		return false
	}
	return m.Identity.JoinData == 0 || m.Identity.JoinData == peer.DigestOf(a.Data)
}

// availabilityToUser is like AvailabilityOf, but takes every join of m's user for the same.
func (s *Seating) availabilityToUser(m *member.Member, a *peer.Attach) Availability {
	switch {
	case m.Gone() || a.User == "" || m.Identity.User != a.User || CheckNamedSeat(m, *a) != nil:
		return Unavailable
	case s.members.Transit.In.AwaitsSource(m.WireID): // no client may have it before then
		return InDoubt
	case m.Instance == a.Instance:
		c := s.rare.reclaimOf(m.WireID)
		offered := a.Seat.Has(peer.SeatTake) || (c != nil && c.offeredTo == a.Member)
		if offered || m.Applied == 0 {
			return TakenBefore
		}
		return Unavailable // the client plays as m, and wants another seat
	case !m.IsBound() && !s.members.Transit.In.IsNewcomer(m.WireID):
		return Abandoned
	}
	return s.checkClient(m)
}

// checkClient starts or continues the check of a member that is connected, or whose
// client has yet to return after an outage or to follow a transfer.
func (s *Seating) checkClient(m *member.Member) Availability {
	c := &s.ownReclaim(m).check
	outdated := c.gen != m.Gen || s.env.Clock.Wall.Sub(c.polled) > maxPollGap || s.env.Clock.Wall.Sub(c.began) > 2*silentAfter
	if outdated {
		*c = clientCheck{gen: m.Gen, applied: m.Applied, began: s.env.Clock.Wall}
		if m.IsBound() && !m.IsFollower() {
			s.members.Out.Probe(m, rand.Uint32()|1) // an outage's probes have the nonce 0
		}
	}
	c.polled = s.env.Clock.Wall
	switch {
	case c.echoed || m.Applied != c.applied:
		return Unavailable
	case s.env.Clock.Wall.Sub(c.began) < silentAfter:
		return InDoubt
	}
	return Abandoned
}

// NoteAlive records that a member's client has responded to any probe.
func (s *Seating) NoteAlive(m *member.Member) {
	if c := s.rare.reclaimOf(m.WireID); c != nil {
		c.check.echoed = true
	}
}
