package actor

import (
	"bytes"
	"slices"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms/internal/actor/membership"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/rooms/internal/actor/transfer"
	"github.com/limpet-games/limpet/wire"
)

// This file sends a transferred member's client its last frames from the source
// room: the responses to its requests, a durable ack, and the redirect.

// holdFor queues the redirect for m's connection until t opens. The connection
// receives nothing in the meantime.
func (r *Room) holdFor(m *member, t *transfer.Redirect) {
	r.hold(heldRemoval{port: m.port, who: m.who(), redirect: t, applied: m.applied, count: m.count()})
}

// sendRedirect redirects a held connection to the target. The transfer is
// durable, and so are all inputs before it.
func (r *Room) sendRedirect(h *heldRemoval) {
	if h.applied > 0 {
		ack := wire.Ack{Handle: h.port.Handle, Applied: h.applied, Durable: h.applied, Count: h.count}
		h.port.Port.Send(peer.KindTell, peer.AppendTell(r.out.Head[:0], h.who), ack.Append(r.out.scratch[:0]))
	}
	h.port.Port.Send(peer.KindLeft, h.redirect.AppendLeft(r.out.Head[:0], h.who), nil)
}

// redirect sends the client of an earlier stay to the member's next room.
func (r *Room) redirect(p Port, a peer.Attach) {
	t := r.transfers.out.Of(a.Member)
	w := peer.Who{Handle: p.Handle(), Member: a.Member, Generation: a.Generation}
	last := slices.IndexFunc(t.Departed, func(x transfer.LastInputs) bool { return x.ID == a.Member && bytes.Equal(x.Instance, a.Instance[:]) })
	switch {
	case a.Why == peer.WhyJoin: // it was transferred before its client got a response
		r.forgetHeld(p, w)
		p.Send(peer.KindAttached, peer.AppendAttached(nil, w, r.withRoomInfo(r.departedPosition(&a))), nil)
		r.hold(heldRemoval{port: r.ownPort(p), who: w, redirect: t})
		r.sendHeld()
	case !t.Open():
		stream.Refuse(p, a, stream.Busy("the next room is being prepared"))
	case last >= 0:
		r.attachToRedirect(p, a, t, &t.Departed[last])
	default:
		p.Send(peer.KindRefused, t.AppendRefused(nil, w), nil)
	}
}

// departedPosition is position for the join of a transferred member. The room no
// longer knows when that has joined, so it reports all messages that may have been
// for it as lost.
func (r *Room) departedPosition(a *peer.Attach) wire.Attach {
	at := wire.Attach{How: wire.HowJoined, Seq: r.seq}
	mayHaveMissed := r.out.log.Floor() > 0 || r.out.log.Addressed(a.Member, 0) > 0
	if a.Seat.Has(peer.SeatRepeated) && mayHaveMissed {
		at.From, at.To = 1, r.seq
	}
	return at
}

// attachToRedirect attaches a transferred member just long enough to send the
// results of its last inputs and the redirect.
func (r *Room) attachToRedirect(p Port, a peer.Attach, t *transfer.Redirect, last *transfer.LastInputs) {
	w := peer.Who{Handle: p.Handle(), Member: a.Member, Generation: membership.NextGeneration(&a)}
	at := wire.Attach{How: wire.HowGap, Seq: r.seq, Count: last.Count, Applied: last.Applied, Durable: last.Applied}
	if a.At != (wire.Position{}) && !r.descends(a.At) {
		at.How = wire.HowRewound
	}
	p.Send(peer.KindAttached, peer.AppendAttachedDeparted(nil, w, r.withRoomInfo(at)), nil)
	for _, k := range r.responses.of(a.Member) {
		r.sendResponseTo(p, w, &k)
	}
	p.Send(peer.KindLeft, t.AppendLeft(nil, w), nil)
}
