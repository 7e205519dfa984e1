package client

import (
	"bytes"

	"github.com/limpet-games/limpet/wire"
)

// Led reports that the member was transferred to another room, which the same Room value now represents. Joined
// follows, as for a new membership. Input numbers restart at 1, and inputs that the first room had not applied are
// dropped.
type Led struct{ From, To wire.RoomID }

func (*Led) event() {}

// stay is a member's time in one room. Calls that are waiting during a transfer use it to learn the outcome.
type stay struct {
	over    bool       // the member was transferred
	durable wire.Input // last durable input at the transfer
}

// followTransfer follows a transfer by resuming in the destination room. Only the run loop calls it, with Client.mu held.
func (r *Room) followTransfer(n *conn, f wire.Led) {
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
	r.in.requests.take(1, r.in.next, nil, wire.Refuse(wire.CodeAnswerLost, "member was transferred before the room responded"))
	r.unsettled = r.in.durable < r.in.next-1 || r.unsettled && r.in.next == 1
	r.in.release()
	r.in = newInputs(r.in.maxCount, r.in.maxBytes)
	if r.leaving { // leave the destination room too
		r.leaving, r.abandoned = false, true
	}
	r.c.emit(r, &Led{From: from, To: wire.Room(f.Kind, f.Name)})
	r.signal()
	r.request()
	r.c.releaseJoins()
}
