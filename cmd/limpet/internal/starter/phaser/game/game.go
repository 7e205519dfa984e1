// Package game implements the room: players race for a star, one step per input, and the first to collect ten wins.
package game

import (
	"math"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

const (
	size   = 600 // of the square field
	radius = 20  // of a player
	stride = 12
	goal   = 10 // stars
	ahead  = 40 // burst of steps allowed after a short disconnect
)

// Kind returns the room type's configuration.
func Kind() rooms.Kind {
	return rooms.Kind{
		Name: "mygame",
		New: func() rooms.Handler {
			return &game{state: State{map[rooms.MemberID]*Player{}, Point{size / 2, size / 2}, 0}}
		},
		Routes:    []rooms.Route{rooms.OnJoin((*game).join), rooms.OnInput((*game).step)}, // add one for each type of input
		Constants: map[string]any{"size": size, "radius": radius, "stride": stride},       // for the page

	}
}

// State is the game state. It is saved, and synced to the players.
type State struct {
	Players map[rooms.MemberID]*Player
	Star    Point
	Winner  rooms.MemberID // 0 during a round
}

// Player is a player on the field.
type Player struct {
	X, Y      float64 `share:"smooth"`
	Stars     int
	Seat      int             // determines the name, color and starting point
	Connected rooms.Connected // set by Limpet
	Step      rooms.Applied   // last applied input, for client-side prediction
	Budget    int             `share:"-"` // remaining step budget, which prevents speed hacks
}

// Point is a position on the field.
type Point struct{ X, Y float64 }

// Step is a player's input, sent up to 20 times per second: -1, 0 or 1 on each axis.
type Step struct {
	X float64 `json:"x"`
	Y float64 `json:"y"`
}

type game struct {
	rooms.Base
	state State
}

func (g *game) State() any         { return &g.state }
func (g *game) Shared() rooms.View { return &g.state }

// join admits a player. To receive data from the page, such as a name, replace struct{} with a type of your own.
func (g *game) join(r rooms.Room, m rooms.Member, _ struct{}) error {
	seat := g.freeSeat()
	sin, cos := math.Sincos(2.4 * float64(seat)) // the golden angle spreads any number of players around a circle
	x, y := math.Round(size*(0.5-0.35*cos)), math.Round(size*(0.5-0.35*sin))
	g.state.Players[m.ID()] = &Player{X: x, Y: y, Seat: seat, Budget: ahead}
	return nil
}

// freeSeat returns the lowest seat that no player has.
func (g *game) freeSeat() (seat int) {
	taken := map[int]bool{}
	for _, p := range g.state.Players {
		taken[p.Seat] = true
	}
	for taken[seat] {
		seat++
	}
	return seat
}

func (g *game) Leave(r rooms.Room, m rooms.Member, why rooms.Reason) {
	delete(g.state.Players, m.ID())
}

// step handles a player's input. Each input is applied exactly once, in order.
func (g *game) step(r rooms.Room, m rooms.Member, step Step) error {
	p := g.state.Players[m.ID()]
	if p.Budget == 0 { // never trust client input
		return rooms.Refuse("too fast")
	}
	p.Budget--
	p.take(step)
	if g.state.Winner == 0 && math.Hypot(g.state.Star.X-p.X, g.state.Star.Y-p.Y) < 1.5*radius {
		g.state.Star = randomPoint(r)
		if p.Stars++; p.Stars >= goal {
			g.state.Winner = m.ID()
			r.SetTimer("next round", 3*time.Second)
		}
	}
	return nil
}

// take moves a player. The web client predicts the same movement in web/main.ts.
func (p *Player) take(s Step) {
	p.X = min(max(p.X+stride*min(max(s.X, -1), 1), radius), size-radius)
	p.Y = min(max(p.Y+stride*min(max(s.Y, -1), 1), radius), size-radius)
}

// Tick is called 20 times per second.
func (g *game) Tick(r rooms.Room, dt time.Duration) {
	for _, p := range g.state.Players {
		p.Budget = min(p.Budget+1, ahead)
	}
}

// Timer starts the next round.
func (g *game) Timer(r rooms.Room, name string) {
	for _, p := range g.state.Players {
		p.Stars = 0
	}
	g.state.Winner, g.state.Star = 0, randomPoint(r)
}

func randomPoint(r rooms.Room) Point {
	return Point{float64(2*radius + r.Rand().IntN(size-4*radius)), float64(2*radius + r.Rand().IntN(size-4*radius))}
}
