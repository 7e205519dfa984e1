// Package game implements the room: players race for a coin, and the first to collect ten wins the round.
package game

import (
	"math"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

const (
	size   = 600 // of the square field
	radius = 20  // of a player
	speed  = 15  // per tick
	goal   = 10  // coins
)

// Kind returns the room type's configuration.
func Kind() rooms.Kind {
	return rooms.Kind{
		Name: "mygame",
		New: func() rooms.Handler {
			return &game{state: State{map[rooms.MemberID]*Player{}, Point{size / 2, size / 2}, 0}}
		},
		Routes:    []rooms.Route{rooms.OnJoin((*game).join), rooms.OnInput((*game).walk)}, // add one for each type of input
		Constants: map[string]any{"size": size, "radius": radius},                         // for the page

		MaxSpectators: 100, // they take no seat; try it in the playground

	}
}

// State is the game state. It is saved, and synced to the players.
type State struct {
	Players map[rooms.MemberID]*Player
	Coin    Point
	Winner  rooms.MemberID // 0 during a round
}

// Player is a player on the field.
type Player struct {
	X, Y      float64 `share:"1/8,smooth"`
	To        Point   `share:"-"` // destination; not synced
	Coins     int
	Seat      int             // determines the name, color and starting point
	Connected rooms.Connected // set by Limpet
}

// Point is a position on the field.
type Point struct{ X, Y float64 }

// Walk is a player's input: its destination.
type Walk struct {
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
	g.state.Players[m.ID()] = &Player{X: x, Y: y, To: Point{x, y}, Seat: seat}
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

// walk handles a player's input. Each input is applied exactly once, in order. Never trust its values.
func (g *game) walk(r rooms.Room, m rooms.Member, to Walk) error {
	g.state.Players[m.ID()].To = Point{min(max(to.X, radius), size-radius), min(max(to.Y, radius), size-radius)}
	return nil
}

// Tick is called 20 times per second.
func (g *game) Tick(r rooms.Room, dt time.Duration) {
	for id, p := range g.state.Players {
		part := min(1, speed/math.Hypot(p.To.X-p.X, p.To.Y-p.Y)) // fraction of the remaining distance
		p.X += part * (p.To.X - p.X)
		p.Y += part * (p.To.Y - p.Y)
		if g.state.Winner == 0 && math.Hypot(g.state.Coin.X-p.X, g.state.Coin.Y-p.Y) < 1.5*radius {
			g.state.Coin = randomPoint(r)
			if p.Coins++; p.Coins >= goal {
				g.state.Winner = id
				r.SetTimer("next round", 3*time.Second)
			}
		}
	}
}

// Timer starts the next round.
func (g *game) Timer(r rooms.Room, name string) {
	for _, p := range g.state.Players {
		p.Coins = 0
	}
	g.state.Winner, g.state.Coin = 0, randomPoint(r)
}

func randomPoint(r rooms.Room) Point {
	return Point{float64(2*radius + r.Rand().IntN(size-4*radius)), float64(2*radius + r.Rand().IntN(size-4*radius))}
}
