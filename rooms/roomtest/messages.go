package roomtest

import (
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/mail"
)

// This file carries messages between the rooms of a World.

// carry passes a packet to its room, which it loads or creates as a host does.
func (w *World) carry(p *mail.Packet) {
	w.t.Helper()
	id := p.Destination()
	before := w.byID[id]
	if w.lone() && before == nil {
		w.rooms[0].peer(id).handle(p)
		return
	}
	var create *creation
	if k := w.kinds[id.Kind()]; p.Creates() && k.CreatedBy != rooms.Backend && !k.PerUser {
		create = &creation{}
	}
	rt, err := w.open(id, create)
	if err != nil {
		if p.Returned == 0 {
			w.after(w.net.latency, func() { w.carry(p.Return(mail.Gone, "")) })
		}
		return
	}
	rt.unused = rt.unused || rt != before
	rt.actor.Finish(w.now, actor.Received{Packet: p})
	rt.endEvent()
}
