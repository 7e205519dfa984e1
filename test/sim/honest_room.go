package sim

import (
	"time"

	"github.com/limpet-games/limpet/rooms"
)

// villageWidth is where a village's map ends. Its bug is that a step or an order beyond that panics.
const villageWidth = 100

const bakeryRoom = "bakery/main"

// village is the room of the workload honest. Its players walk, and send orders to the bakery.
type village struct {
	rooms.Base
	w     *honestDay `cbor:"-"`
	state struct {
		Ticks int
		Steps map[string]int `share:"-"` // by user
	}
}

type (
	bakeryOrder struct {
		X       float64
		Request rooms.ResponseID
	}
	countSteps struct{}
)

func (v *village) State() any         { return &v.state }
func (v *village) Shared() rooms.View { return &v.state }

func (v *village) Tick(r rooms.Room, dt time.Duration) {
	v.state.Ticks++
	v.w.ticked(r.Kind()+"/"+r.Name(), v.state.Ticks, dt)
}

func (v *village) tread(user string, x float64) error {
	v.state.Steps[user]++
	if x >= villageWidth {
		panic("beyond the map")
	}
	return nil
}

func (v *village) step(m rooms.Member, x float64) error {
	if x >= villageWidth {
		v.w.panics()
	}
	return v.tread(m.User(), x)
}

func (v *village) count(_ rooms.Room, m rooms.Member, _ countSteps) (int, error) {
	return v.state.Steps[m.User()], nil
}

func (v *village) order(r rooms.Room, _ rooms.Member, in bakeryOrder) (any, error) {
	return nil, rooms.Send(r, bakeryRoom, bakeryOrder{in.X, rooms.Defer(r)})
}

func (v *village) bake(_ rooms.Room, from string, in bakeryOrder) (any, error) {
	return nil, v.tread(from, in.X)
}

func (v *village) deliver(r rooms.Room, _ string, sent bakeryOrder, _ any, err error) {
	_ = rooms.Respond(r, sent.Request, nil, err) // the player may have left
}

// walkRoute returns a build's route for steps. Pages keep sending what the first build has declared.
func walkRoute(build int) rooms.Route {
	switch build {
	case 0:
		type walk struct {
			X    float64
			Mood int
		}
		return rooms.OnInput(func(v *village, _ rooms.Room, m rooms.Member, in walk) error { return v.step(m, in.X) })
	case 1:
		type walk struct{ X float64 }
		return rooms.OnInput(func(v *village, _ rooms.Room, m rooms.Member, in walk) error { return v.step(m, in.X) })
	}
	type walk struct {
		Hat string
		X   float64
	}
	return rooms.OnInput(func(v *village, _ rooms.Room, m rooms.Member, in walk) error { return v.step(m, in.X) })
}

func (w *honestDay) kinds(p *process) []rooms.Kind {
	build, grace := 0, longGrace
	if w.scripted {
		build, grace = p.build, 0
	}
	newVillage := func() rooms.Handler {
		v := &village{w: w}
		v.state.Steps = map[string]int{}
		return v
	}
	return []rooms.Kind{{
		Name: "village", New: newVillage, Durability: w.durability, Grace: grace, TickRate: 10 + 5*build, MaxMembers: 1000,
		Routes: []rooms.Route{walkRoute(build), rooms.OnRequest((*village).count), rooms.OnRequest((*village).order), rooms.OnReply((*village).deliver)},
	}, {
		Name: "bakery", Names: []string{"main"}, New: newVillage, TickRate: 1,
		Routes: []rooms.Route{rooms.OnMessage((*village).bake)},
	}}
}
