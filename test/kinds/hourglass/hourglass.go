// Package hourglass is a room kind for end-to-end tests. It reports the room's clock and sets timers.
package hourglass

import (
	"strconv"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

// Turn is the input that starts a glass of Length. RunOut is what members are told at
// its end. Any other input is answered with the room's time in milliseconds since 1970.
const (
	Turn   = "turn"
	RunOut = "run out"
	Length = 2 * time.Second
)

// Kind makes hourglasses.
func Kind() rooms.Kind {
	return rooms.Kind{Name: "hourglass", New: func() rooms.Handler { return &glass{} }, Routes: glassRoutes, Durability: rooms.Checkpoint(100 * time.Millisecond)}
}

type glass struct{ state struct{ Turns int } }

var glassRoutes = []rooms.Route{rooms.OnJoin((*glass).Join), rooms.OnInput((*glass).Input)}

func (g *glass) State() any { return &g.state }

func (g *glass) Join(rooms.Room, rooms.Member, []byte) error { return nil }

func (g *glass) Leave(rooms.Room, rooms.Member, rooms.Reason) {}

func (g *glass) Input(r rooms.Room, m rooms.Member, data []byte) error {
	if string(data) == Turn {
		g.state.Turns++
		r.SetTimer("glass", Length)
	}
	m.Send([]byte(strconv.FormatInt(r.Now().UnixMilli(), 10)))
	return nil
}

func (g *glass) Timer(r rooms.Room, _ string) { r.All().Send([]byte(RunOut)) }
