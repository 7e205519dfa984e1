package travel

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

// Redirect sends the client of an earlier stay to the member's next room.
func (p *Part) Redirect(port stream.Port, a peer.Attach) {
	t := p.transit.Out.Of(a.Member)
	w := peer.Who{Handle: port.Handle(), Member: a.Member, Generation: a.Generation}
	last := slices.IndexFunc(t.Departed, func(x transfer.LastInputs) bool { return x.ID == a.Member && bytes.Equal(x.Instance, a.Instance[:]) })
	switch {
	case a.Why == peer.WhyJoin: // it was transferred before its client got a response
		p.members.Out.ForgetHeld(port, w)
		port.Send(peer.KindAttached, peer.AppendAttached(nil, w, p.env.Describe(p.members.Out.DepartedPosition(&a))), nil)
		p.members.Out.HoldRedirectAt(port, w, t)
		p.cfg.SendHeld()
	case !t.Open():
		stream.Refuse(port, a, stream.Busy("the next room is being prepared"))
	case last >= 0:
		p.attachToRedirect(port, a, t, &t.Departed[last])
	default:
		port.Send(peer.KindRefused, t.AppendRefused(nil, w), nil)
	}
}

// attachToRedirect attaches a transferred member just long enough to send the
// results of its last inputs and the redirect.
func (p *Part) attachToRedirect(port stream.Port, a peer.Attach, t *transfer.Redirect, last *transfer.LastInputs) {
	w := peer.Who{Handle: port.Handle(), Member: a.Member, Generation: membership.NextGeneration(&a)}
	at := wire.Attach{How: wire.HowGap, Seq: p.env.Seq, Count: last.Count, Applied: last.Applied, Durable: last.Applied}
	if a.At != (wire.Position{}) && !p.env.Descends(a.At) {
		at.How = wire.HowRewound
	}
	port.Send(peer.KindAttached, peer.AppendAttachedDeparted(nil, w, p.env.Describe(at)), nil)
	p.cfg.Responses.RepeatAt(port, w)
	port.Send(peer.KindLeft, t.AppendLeft(nil, w), nil)
}
