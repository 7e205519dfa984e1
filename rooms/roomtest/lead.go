package roomtest

import (
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/actor/membership"
	"github.com/limpet-games/limpet/rooms/internal/actor/transfer"
	"github.com/limpet-games/limpet/wire"
)

// Led describes the transfer of a player to another room.
type Led struct {
	Room     string            // KIND/NAME
	Data     []byte            // the join data
	Labels   map[string]string // Labels and Settings apply if the target is created
	Settings []byte
}

// Led returns the target of the player's transfer by [rooms.Transfer], which ends
// its membership. led is false if the player was not transferred. In a
// [World], the player follows instead; see [Player.Room].
func (p *Player) Led() (to Led, led bool) {
	to, led = p.rt.led[p.id]
	return to, led
}

// Arrive adds a player as if the room from (KIND/NAME) had transferred it.
// data is its join data, encoded as for [Room.Join].
// The test fails if the room rejects the player.
func (rt *Room) Arrive(user, from string, data any) *Player {
	rt.t.Helper()
	p := rt.newPlayer(user, nil, nil)
	member := transfer.Member{ID: p.id, Stay: membership.Number(p.gen), Data: payload(rt.t, data)}
	if a, _, err := rt.actor.ReserveSeats(rt.w.now, wire.RoomID(from), transfer.SeatRequest{Members: []transfer.Member{member}}); err != nil || len(a.Refused) > 0 {
		rt.t.Fatalf("transfer %q to this room: %v %v", user, err, a.Refused)
	}
	rt.endEvent()
	p.attach(peer.WhyResume)
	rt.endEvent()
	if p.err != nil {
		rt.t.Fatalf("transfer %q to this room: %v", user, p.err)
	}
	return p
}

// completeTransfers acts as the target of a lone room's seat requests, and reports
// whether there were any.
func (rt *Room) completeTransfers() bool {
	due := rt.outside.seats
	rt.outside.seats = nil
	for _, o := range due {
		result := actor.SeatResult{Request: o, Response: transfer.SeatResponse{Incarnation: 1, Epoch: 1}}
		for _, m := range o.Members {
			result.Response.Come = append(result.Response.Come, m.ID)
		}
		rt.actor.Finish(rt.w.now, result)
		if rt.actor.Urgent() { // players are redirected once the response is saved, and arrive immediately
			rt.save()
			rt.actor.Finish(rt.w.now, result)
		}
	}
	return len(due) > 0
}
