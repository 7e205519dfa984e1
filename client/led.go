package client

import (
	"bytes"

	"github.com/limpet-games/limpet/wire"
)

// Led tells that the room has led the member on to another, where this Room goes on. Joined follows, as for a new
// membership: inputs count from 1, and those that the first room had not applied are dropped.
type Led struct{ From, To wire.RoomID }

func (*Led) event() {}

// stay is the member's time in one room, for calls that wait beyond its end.
type stay struct {
	over    bool       // the room has led the member on
	durable wire.Input // by then
}

// ledOn asks for the membership in the room to which the last one has led the member. It needs Client.mu and belongs to
// the run loop, as the methods of membership.go.
func (r *Room) ledOn(n *conn, f wire.Led) {
	r.deliverKept()
	r.stopTimer()
	if r.bound {
		delete(n.handles, r.handle)
	}
	from := wire.Room(r.kind, r.name)
	r.kind, r.name, r.token = f.Kind, f.Name, bytes.Clone(f.Token)
	*r.stay = stay{over: true, durable: r.in.durable}
	r.stay = new(stay)
	r.bound, r.asked, r.follows = false, 0, true
	r.epoch, r.incarnation, r.at, r.count, r.shared = 0, 0, wire.Position{}, 0, sharedState{on: r.shared.on}
	r.in.requests.take(1, r.in.next, nil, wire.Refuse(wire.CodeAnswerLost, "the room led the member on before it answered"))
	r.unsettled = r.in.durable < r.in.next-1 || r.unsettled && r.in.next == 1
	r.in.release()
	r.in = newInputs(r.in.maxCount, r.in.maxBytes)
	if r.leaving { // it leaves the next room, too
		r.leaving, r.abandoned = false, true
	}
	r.c.emit(r, &Led{From: from, To: wire.Room(f.Kind, f.Name)})
	r.signal()
	r.request()
}
