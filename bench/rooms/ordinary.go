package rooms

import (
	"fmt"
	"math"
	"time"

	api "github.com/limpet-games/limpet/rooms"
)

// The ordinary game has a few players and many entities, all of which move and are seen by all. It uses the defaults
// and the API of the tutorial. bench/colyseus/ordinary.mjs is the same game on Colyseus.

const ordinaryEntities = 200

// Entity is moved by the game, or steered by a player.
type Entity struct {
	X, Y   float64 `share:"1/32"`
	HP     int
	Name   string
	DX, DY float64 `share:"-"`
}

// Player is a member of the ordinary game.
type Player struct {
	Entity int
	Step   int // of the last input
}

// Steer is the input of the ordinary game.
type Steer struct {
	DX, DY float64
	Step   int
}

type ordinary struct {
	api.Base
	world struct {
		Entities map[int]*Entity
		Players  map[api.MemberID]*Player
		Ticks    int `share:"-"`
	}
}

func ordinaryKind() api.Kind {
	return api.Kind{
		Name: "ordinary", New: func() api.Handler { return new(ordinary) },
		Routes: []api.Route{api.OnJoin((*ordinary).join), api.OnInput((*ordinary).steer)},
	}
}

func (g *ordinary) State() any       { return &g.world }
func (g *ordinary) Shared() api.View { return &g.world }

func (g *ordinary) Start(r api.Room, _ api.Start) {
	if g.world.Entities != nil {
		return
	}
	g.world.Entities, g.world.Players = map[int]*Entity{}, map[api.MemberID]*Player{}
	for i := range ordinaryEntities {
		dy, dx := math.Sincos(2 * math.Pi * r.Rand().Float64())
		g.world.Entities[i] = &Entity{
			X: side * r.Rand().Float64(), Y: side * r.Rand().Float64(), HP: 100, Name: fmt.Sprint("entity ", i), DX: dx, DY: dy,
		}
	}
}

func (g *ordinary) join(_ api.Room, m api.Member, _ []byte) error {
	g.world.Players[m.ID()] = &Player{Entity: len(g.world.Players)}
	return nil
}

func (g *ordinary) Leave(_ api.Room, m api.Member, _ api.Reason) { delete(g.world.Players, m.ID()) }

func (g *ordinary) steer(_ api.Room, m api.Member, in Steer) error {
	p := g.world.Players[m.ID()]
	e := g.world.Entities[p.Entity]
	e.DX, e.DY, p.Step = in.DX, in.DY, in.Step
	return nil
}

// Tick moves all entities, and hits one.
func (g *ordinary) Tick(api.Room, time.Duration) {
	for _, e := range g.world.Entities {
		e.X, e.Y = wrap(e.X+speed*e.DX), wrap(e.Y+speed*e.DY)
	}
	g.world.Ticks++
	hit := g.world.Entities[g.world.Ticks%ordinaryEntities]
	hit.HP = (hit.HP + 90) % 100
}

func wrap(v float64) float64 {
	switch {
	case v < 0:
		return v + side
	case v >= side:
		return v - side
	}
	return v
}
