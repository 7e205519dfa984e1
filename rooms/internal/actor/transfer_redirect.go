package actor

import (
	"bytes"
	"slices"

	"github.com/limpet-games/limpet/rooms/internal/stream"
	"github.com/limpet-games/limpet/wire"
	"github.com/limpet-games/limpet/wire/peer"
)

// This file sends a transferred member's client its last frames from the source
// room: the responses to its requests, a durable ack, and the redirect.

// departedInputs records a transferred member whose client may be missing an
// ack or responses. It is part of the checkpoint format.
type departedInputs struct {
	_        struct{} `cbor:",toarray"`
	ID       wire.MemberID
	Instance []byte
	Applied  wire.Input
	Count    uint64
}

// rememberInputs records what m's client needs if it reconnects before it is
// redirected.
func (r *Room) rememberInputs(m *member, t *transfer) {
	if m.applied > m.durable || len(r.responses.of(m.id)) > 0 {
		t.Departed = append(t.Departed, departedInputs{ID: m.id, Instance: bytes.Clone(m.instance[:]), Applied: m.applied, Count: m.count()})
	}
}

// holdFor queues the redirect for m's connection until t opens. The connection
// receives nothing in the meantime.
func (r *Room) holdFor(m *member, t *transfer) {
	r.hold(heldRemoval{port: m.port, who: m.who(), transfer: t, applied: m.applied, count: m.count()})
}

// sendRedirect redirects a held connection to the target. The transfer is
// durable, and so are all inputs before it.
func (r *Room) sendRedirect(h *heldRemoval) {
	if h.applied > 0 {
		ack := wire.Ack{Handle: h.port.Handle, Applied: h.applied, Durable: h.applied, Count: h.count}
		h.port.Port.Send(peer.KindTell, peer.AppendTell(r.out.Head[:0], h.who), ack.Append(r.out.scratch[:0]))
	}
	h.port.Port.Send(peer.KindLeft, h.transfer.appendLeft(r.out.Head[:0], h.who), nil)
}

// redirect handles the attach of a member that is in transit from this room. It
// returns false for any other attach.
func (r *Room) redirect(p Port, a peer.Attach) bool {
	t := r.transfers.out.of(a.Member)
	if t == nil || a.Why != peer.WhyJoin && a.Incarnation != r.cfg.Incarnation {
		return false
	}
	if t.Joined && a.Generation > t.guest(a.Member).Gen { // it has been transferred back
		return false
	}
	w := peer.Who{Handle: p.Handle(), Member: a.Member, Generation: a.Generation}
	last := slices.IndexFunc(t.Departed, func(x departedInputs) bool { return x.ID == a.Member && bytes.Equal(x.Instance, a.Instance[:]) })
	switch {
	case a.Why == peer.WhyJoin: // its own Join transferred it, and the response was lost
		r.forgetHeld(p, w)
		p.Send(peer.KindAttached, peer.AppendAttached(nil, w, r.withRoomInfo(wire.Attach{How: wire.HowJoined, Seq: r.seq})), nil)
		r.hold(heldRemoval{port: r.ownPort(p), who: w, transfer: t})
		r.sendHeld()
	case !t.open:
		stream.Refuse(p, a, stream.Busy("the next room is being prepared"))
	case last >= 0:
		r.attachToRedirect(p, a, t, &t.Departed[last])
	default:
		refused := peer.AppendRefused(nil, w, wire.Refuse(wire.CodeKicked, t.text()))
		p.Send(peer.KindRefused, t.to(a.Member).Append(refused), nil)
	}
	return true
}

// attachToRedirect attaches a transferred member just long enough to send the
// results of its last inputs and the redirect.
func (r *Room) attachToRedirect(p Port, a peer.Attach, t *transfer, last *departedInputs) {
	w := peer.Who{Handle: p.Handle(), Member: a.Member, Generation: a.Generation}
	if a.Why == peer.WhyResume {
		w.Generation++
	}
	at := wire.Attach{How: wire.HowGap, Seq: r.seq, Count: last.Count, Applied: last.Applied, Durable: last.Applied}
	if a.At != (wire.Position{}) && !r.descends(a.At) {
		at.How = wire.HowRewound
	}
	p.Send(peer.KindAttached, peer.AppendAttached(nil, w, r.withRoomInfo(at)), nil)
	for _, k := range r.responses.of(a.Member) {
		r.sendResponseTo(p, w, &k)
	}
	p.Send(peer.KindLeft, t.appendLeft(nil, w), nil)
}

// text returns the kick reason shown by clients that do not support transfers.
func (t *transfer) text() string { return "the game continues in " + string(t.Room) }

// appendLeft appends the frame that redirects a member's connection to the
// target.
func (t *transfer) appendLeft(b []byte, w peer.Who) []byte {
	return t.to(w.Member).Append(peer.AppendLeft(b, w, wire.CodeKicked, t.text()))
}

func (t *transfer) to(id wire.MemberID) peer.Led {
	return peer.Led{Room: t.Room, Incarnation: t.Incarnation, Epoch: t.Epoch, Generation: t.guest(id).Gen}
}
