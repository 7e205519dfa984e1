// Guide is the game against which test/engines compiles the examples of the Unity and Godot guides.
package main

import (
	"github.com/limpet-games/limpet/cmd/limpet/internal/starter/realtime/game"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/host"
)

type (
	Arena struct {
		Players map[rooms.MemberID]*game.Player
		Log     []Line
	}
	Line    struct{ Text string }
	Hello   struct{ Name string }
	Rules   struct{ Seats int }
	Shoot   struct{ Angle float64 }
	Step    struct{ Dx float64 }
	Buy     struct{ Item string }
	Receipt struct{ Paid int }
	Hit     struct{ Damage int }

	// The clients or the engines have these names too.
	Message struct{}
	Input   struct{}
	Vector2 struct{}
	Slot    struct{}
)

type arena struct {
	rooms.Base
	state Arena
}

func (a *arena) State() any         { return &a.state }
func (a *arena) Shared() rooms.View { return &a.state }

func main() {
	host.Main(game.Kind(), rooms.Kind{
		Name: "arena", New: func() rooms.Handler { return &arena{} },
		Routes: []rooms.Route{
			rooms.OnJoin(func(*arena, rooms.Room, rooms.Member, Hello) error { return nil }),
			rooms.OnCreate(func(*arena, rooms.Room, Rules) error { return nil }),
			rooms.OnInput(func(*arena, rooms.Room, rooms.Member, Shoot) error { return nil }),
			rooms.OnInput(func(*arena, rooms.Room, rooms.Member, Step) error { return nil }),
			rooms.OnRequest(func(*arena, rooms.Room, rooms.Member, Buy) (Receipt, error) { return Receipt{}, nil }),
		},
		Tells:     []any{Hit{}, Message{}, Input{}, Vector2{}, Slot{}},
		Constants: map[string]any{"speed": 250.0},
	})
}
