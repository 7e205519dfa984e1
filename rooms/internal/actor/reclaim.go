package actor

import (
	"math/rand/v2"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/reason"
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

var (
	errNoSeat      = reason.With(wire.Refuse(wire.CodeRoomFull, "the room holds no seat for the player"), reason.NoSeat)
	errSeatInDoubt = reason.With(stream.Busy("the player's other connection is being checked"), reason.SeatInDoubt)
	// errClosing makes the gateway ask until the room has gone, which the leave of the player's old member may have closed.
	errClosing = reason.With(stream.Busy("the room is closing"), reason.SeatInDoubt)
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

func (r *Room) ownReclaim(m *member) *reclaim {
	s := r.ownSeating()
	if s.reclaims == nil {
		s.reclaims = map[wire.MemberID]*reclaim{}
	}
	if s.reclaims[m.id] == nil {
		s.reclaims[m.id] = new(reclaim)
	}
	return s.reclaims[m.id]
}

// reclaimOf returns a member's record, or nil. s may be nil.
func (s *seating) reclaimOf(id wire.MemberID) *reclaim {
	if s == nil {
		return nil
	}
	return s.reclaims[id]
}

func (s *seating) forget(id wire.MemberID) {
	if s != nil {
		delete(s.reclaims, id)
	}
}

// availability is whether a join may take a member. A higher one is preferred.
type availability uint8

const (
	unavailable availability = iota
	superseded               // like abandoned, but it belongs to another join
	inDoubt                  // its client has not responded yet
	abandoned                // its client is disconnected or silent
	takenBefore              // an earlier attempt of the join may have it
)

// OfferSeat responds to a join with peer.SeatReclaim if its user has a seat that is
// or may become available, and reports which. If there is only the seat of another
// join, that member leaves. If it returns reason.None, pass the join to Attach. It
// visits all members.
func (r *Room) OfferSeat(now time.Time, p Port, a *peer.Attach) reason.Code {
	if !r.beginEvent(now) || r.Knows(a.Member) || r.checkAttach(*a) != nil {
		return reason.None
	}
	var best *member
	state := unavailable
	for _, m := range r.order {
		if s := r.availabilityOf(m, a); s > state {
			best, state = m, s
		}
	}
	switch state {
	case unavailable:
		return reason.None
	case superseded:
		r.supersede(best)
		return reason.None
	case inDoubt:
		stream.Refuse(p, *a, errSeatInDoubt)
		return reason.SeatInDoubt
	}
	r.ownReclaim(best).offeredTo = a.Member
	w := peer.Who{Handle: p.Handle(), Member: a.Member, Generation: a.Generation}
	refusal := reason.HeldSeat.Append(peer.AppendRefused(nil, w, stream.Busy("the room holds a seat for the player")))
	p.Send(peer.KindRefused, peer.AppendHeldSeat(refusal, best.id), nil)
	return reason.HeldSeat
}

// availabilityOf determines whether a join may take m, and probes its client if necessary.
func (r *Room) availabilityOf(m *member, a *peer.Attach) availability {
	switch s := r.availabilityToUser(m, a); {
	case s < abandoned, r.isSameJoin(m, a):
		return s
	case s == abandoned && !m.InTransit():
		return superseded
	}
	return unavailable
}

// availabilityToUser is like availabilityOf, but takes every join of m's user for the same.
func (r *Room) availabilityToUser(m *member, a *peer.Attach) availability {
	switch {
	case m.gone || a.User == "" || m.identity.user != a.User || m.checkNamedSeat(*a) != nil:
		return unavailable
	case r.transfers.in.AwaitsSource(m.id): // no client may have it before then
		return inDoubt
	case m.instance == a.Instance:
		c := r.seating.reclaimOf(m.id)
		offered := a.Seat.Has(peer.SeatTake) || (c != nil && c.offeredTo == a.Member)
		if offered || m.applied == 0 {
			return takenBefore
		}
		return unavailable // the client plays as m, and wants another seat
	case m.port == nil && !r.IsNewcomer(m.id):
		return abandoned
	}
	return r.checkClient(m)
}

// checkClient starts or continues the check of a member that is connected, or whose
// client has yet to return after an outage or to follow a transfer.
func (r *Room) checkClient(m *member) availability {
	c := &r.ownReclaim(m).check
	outdated := c.gen != m.gen || r.wall.Sub(c.polled) > maxPollGap || r.wall.Sub(c.began) > 2*silentAfter
	if outdated {
		*c = clientCheck{gen: m.gen, applied: m.applied, began: r.wall}
		if m.port != nil && !m.isFollower() {
			nonce := rand.Uint32() | 1 // not resendProbe
			r.out.tell(m, wire.Probe{Handle: m.port.Handle, Nonce: nonce}.Append(r.out.scratch[:0]))
		}
	}
	c.polled = r.wall
	switch {
	case c.echoed || m.applied != c.applied:
		return unavailable
	case r.wall.Sub(c.began) < silentAfter:
		return inDoubt
	}
	return abandoned
}

// noteAlive records that a member's client has responded to any probe. m may be nil.
func (r *Room) noteAlive(m *member) {
	if m == nil {
		return
	}
	if c := r.seating.reclaimOf(m.id); c != nil {
		c.check.echoed = true
	}
}

// vacate prepares an attach with peer.SeatTake, and reports whether it may proceed.
// It disconnects a silent client, so that the handler gets Dropped before Back.
func (r *Room) vacate(a *peer.Attach) bool {
	m := r.members[a.Member]
	if m == nil || r.availabilityOf(m, a) < abandoned {
		return false
	}
	if m.port != nil && m.instance != a.Instance {
		r.dropSilent(m)
	}
	return r.failure == nil && !m.gone
}

func (r *Room) dropSilent(m *member) {
	r.resendMissed()
	m.detach()
	r.out.sendReplaced(m, stream.ErrReplaced)
	r.record(Entry{Kind: EntryDrop, Members: []wire.MemberID{m.id}})
	r.drop(m)
}

// supersede lets an abandoned member leave, because its user joins with other data or settings.
func (r *Room) supersede(m *member) {
	if m.port != nil {
		r.dropSilent(m)
	}
	if r.failure == nil && !m.gone {
		r.record(Entry{Kind: EntryLeave, Member: m.id})
		r.leave(m, 0, false)
	}
}
