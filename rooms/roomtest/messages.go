package roomtest

import (
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/actor/creator"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/wire"
)

// This file carries messages between the rooms of a World.

// lane identifies the packets from one room to one name.
type lane struct {
	from mail.Address
	to   wire.RoomID
}

// send puts a packet in flight.
func (w *World) send(p *mail.Packet) {
	n, l := &w.net, lane{p.From, p.Destination()}
	n.sent++
	number := n.sent
	w.after(n.latency, func() {
		n.outdated[l] = max(n.outdated[l], number-1)
		w.carry(p, number <= n.outdated[l] && len(p.Messages) > 0 && p.Attempt.Bound == 0)
	})
}

// carry passes a packet to its room, which it loads or creates as a host does.
//
// A late packet may repeat messages that an earlier room of that name has got, or that have failed, so no room gets it.
// Hosts ensure that with a round trip to each new room, which would delay tests.
func (w *World) carry(p *mail.Packet, late bool) {
	w.t.Helper()
	id := p.Destination()
	before := w.byID[id]
	if w.lone() && before == nil {
		w.rooms[0].peer(id).handle(p)
		return
	}
	var create *creation
	k := w.kinds[id.Kind()]
	userIsGone := k.PerUser && before != nil
	if p.Creates() && (creator.ByPacket(&k, p) && !userIsGone || len(k.Names) > 0) {
		create = &creation{Request: creator.Request{By: creator.Message}}
	}
	if late && (create != nil || before != nil && !before.ended()) {
		return
	}
	rt, err := w.open(id, create)
	if err != nil {
		if p.Returned == 0 {
			l := lane{p.From, id}
			w.net.outdated[l] = w.net.sent
			w.after(w.net.latency, func() {
				w.net.outdated[l] = w.net.sent // it has retried meanwhile
				w.carry(p.Return(mail.Gone, ""), false)
			})
		}
		return
	}
	rt.unused = rt.unused || rt != before
	rt.actor.Finish(w.now, actor.Received{Packet: p})
	rt.endEvent()
}
