// Command game is the game of the network benchmark, as limpet build would pack it. It uses only public API, because it is
// also built with earlier releases. bench/colyseus/network-server.mjs is the same game on Colyseus.
package main

import (
	"math"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/host"
	"github.com/limpet-games/limpet/serve"
)

func main() {
	serve.Main(serve.Game{Name: "network"})
	turnBased := kind("turns", func() *turns { return &turns{} })
	turnBased.Durability = rooms.Journal()
	host.Main(
		turnBased,
		kind("field", func() *field { return &field{animals: 10} }),
		kind("herd", func() *field { return &field{animals: 100} }),
		kind("large", func() *field { return &field{terrainKB: 320} }),
		kind("timed", func() *timed { return &timed{field{animals: 10}} }),
	)
}

type game interface {
	rooms.Handler
	move(rooms.Room, rooms.Member, Move) error
}

func kind[G game](name string, create func() G) rooms.Kind {
	return rooms.Kind{Name: name, New: func() rooms.Handler { return create() }, Routes: []rooms.Route{rooms.OnInput(G.move)}}
}

// Move is the only input.
type Move struct{ Number int }

// Animal moves in every tick.
type Animal struct{ X, Y float32 }

// World is the state of all kinds.
type World struct {
	TickedAt float64                // by the machine's clock, in Unix milliseconds
	Moves    map[rooms.MemberID]int // the number of each member's last move
	Animals  []Animal
	Terrain  []string // never changes
}

// turns has no ticks.
type turns struct {
	rooms.Base
	world World
}

func (g *turns) State() any         { return &g.world }
func (g *turns) Shared() rooms.View { return &g.world }

func (g *turns) Leave(_ rooms.Room, m rooms.Member, _ rooms.Reason) { delete(g.world.Moves, m.ID()) }

func (g *turns) move(_ rooms.Room, m rooms.Member, in Move) error {
	if g.world.Moves == nil {
		g.world.Moves = map[rooms.MemberID]int{}
	}
	g.world.Moves[m.ID()] = in.Number
	return nil
}

// field ticks 20 times per second.
type field struct {
	turns
	animals, terrainKB int `cbor:"-"`
}

func (g *field) Start(r rooms.Room, _ rooms.Start) {
	for len(g.world.Animals) < g.animals {
		g.world.Animals = append(g.world.Animals, Animal{4000 * r.Rand().Float32(), 4000 * r.Rand().Float32()})
	}
	for len(g.world.Terrain) < g.terrainKB {
		tiles := make([]byte, 1000)
		for i := range tiles {
			tiles[i] = byte('0' + r.Rand().IntN(64))
		}
		g.world.Terrain = append(g.world.Terrain, string(tiles))
	}
}

func (g *field) Tick(r rooms.Room, _ time.Duration) {
	g.world.TickedAt = float64(time.Now().UnixMilli())
	for i := range g.world.Animals {
		dy, dx := math.Sincos(2 * math.Pi * r.Rand().Float64())
		g.world.Animals[i].X += float32(3 * dx)
		g.world.Animals[i].Y += float32(3 * dy)
	}
}

// timed is a field that asks to be told of outages, and therefore waits longer for its players after one.
type timed struct{ field }

func (*timed) Recovered(rooms.Room, time.Duration) {}
