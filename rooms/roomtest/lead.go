package roomtest

import (
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/wire"
	"github.com/limpet-games/limpet/wire/peer"
)

// Led is where a room has led a player.
type Led struct {
	Room     string            // KIND/NAME
	Data     []byte            // what its Join gets
	Labels   map[string]string // of a room that is made, as the next
	Settings []byte
}

// Led returns where the room has led the player by rooms.Lead. led is false if it has not. Its membership has ended then.
func (p *Player) Led() (to Led, led bool) {
	to, led = p.rt.led[p.id]
	return to, led
}

// Arrive adds a player whom another room, KIND/NAME, has led here by rooms.Lead. data goes to the handler's Join, given
// like that of a player that joins. If the room refuses, the test fails.
func (rt *Room) Arrive(user, from string, data any) *Player {
	rt.t.Helper()
	p := rt.newPlayer(user, nil, nil)
	guest := actor.Guest{ID: p.id, Gen: p.gen, Data: payload(rt.t, data)}
	if a, _, err := rt.actor.Expect(rt.now, wire.RoomID(from), actor.Order{Guests: []actor.Guest{guest}}); err != nil || len(a.Refused) > 0 {
		rt.t.Fatalf("%q is led here: %v %v", user, err, a.Refused)
	}
	rt.endEvent()
	p.attach(peer.WhyResume)
	rt.endEvent()
	if p.err != nil {
		rt.t.Fatalf("%q is led here: %v", user, p.err)
	}
	return p
}

// leadOn stands in for the rooms to which members are led. It returns false if none is.
func (rt *Room) leadOn() (led bool) {
	rt.actor.Orders(rt.now, func(o actor.Order) {
		a := actor.GuestAnswer{Incarnation: 1, Epoch: 1}
		for _, g := range o.Guests {
			if rt.led == nil {
				rt.led = map[wire.MemberID]Led{}
			}
			rt.led[g.ID] = Led{Room: string(o.Room), Data: g.Data, Labels: o.Labels, Settings: o.Settings}
			a.Come = append(a.Come, g.ID)
		}
		rt.actor.Answered(rt.now, o, a, nil)
		if rt.actor.Urgent() { // players are told once the answer is saved, and arrive at once
			rt.save()
			rt.actor.Answered(rt.now, o, a, nil)
		}
		led = true
	})
	return led
}
