package roomtest

import (
	"slices"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms/internal/actor/creator"
	"github.com/limpet-games/limpet/rooms/internal/actor/seating"
	"github.com/limpet-games/limpet/rooms/internal/actor/transfer"
	"github.com/limpet-games/limpet/wire"
)

// This file carries out the transfers between the rooms of a World.

// Room returns the player's room. In a [World], it changes when the player has
// followed a transfer.
func (p *Player) Room() *Room { return p.rt }

func (w *World) reserveSeats(from wire.RoomID, o transfer.SeatRequest) (transfer.SeatResponse, error) {
	w.t.Helper()
	var create *creation
	if o.Incarnation == 0 {
		if w.kinds[o.Room.Kind()].PerUser && !o.ForOwner && !o.Joined {
			return transfer.SeatResponse{}, seating.ErrStrangers
		}
		create = &creation{Request: creator.Request{By: creator.Transfer, Settings: o.Settings, Public: true}, labels: o.Labels, request: o.ID}
	}
	target, err := w.open(o.Room, create)
	if err != nil {
		return transfer.SeatResponse{}, err
	}
	a, saved, err := target.actor.ReserveSeats(w.now, from, o)
	target.endEvent()
	if err == nil && !target.actor.Commit().Durable(saved) {
		w.t.Fatalf("the seats in %s never became durable", o.Room)
	}
	return a, err
}

// redirected makes p follow the redirect in a frame that ends its membership.
// It reports whether there is one.
func (p *Player) redirected(kind peer.Kind, body []byte) bool {
	to, led := peer.DecodeLed(kind, body)
	w := p.rt.w
	if !led || w.lone() {
		return false
	}
	target := w.byID[to.Room]
	if target == nil || target.incarnation != to.Incarnation {
		p.end(wire.CodeEnded, "the room has ended")
		return true
	}
	if p.answer == nil && p.requests[p.sent] {
		p.answer = &wire.Answer{Code: wire.CodeAnswerLost, Payload: []byte("the member was transferred before the room responded")}
	}
	// A new slice, because the caller may be iterating over the old one.
	p.rt.players = slices.DeleteFunc(slices.Clone(p.rt.players), func(other *Player) bool { return other == p })
	target.players = append(target.players, p)
	p.rt, p.gen, p.conn, p.asking, p.following = target, to.Generation, nil, false, true
	p.at, p.count, p.sent, p.resendFrom = wire.Position{}, 0, 0, 0
	p.shared = sharedState{states: p.shared.states}
	clear(p.kept)
	clear(p.sentAt)
	clear(p.requests)
	clear(p.lag.views)
	if p.leaving {
		p.sent, p.kept[1] = 1, nil
	}
	p.reconnectAfter(0)
	return true
}
