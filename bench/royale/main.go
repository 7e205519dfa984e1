// Command royale is the battle royale of the benchmarks, as limpet build would pack it: 80 players in squads walk and
// shoot among 3,160 objects, at 40 ticks per second. The dead return at once, so that a match never ends.
//
// It is written as a new user would, and uses only public API, because it is also built with earlier releases.
// bench/colyseus/royale.mjs is the same game on Colyseus.
package main

import (
	"math"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/host"
	"github.com/limpet-games/limpet/serve"
)

func main() {
	serve.Main(serve.Game{Name: "royale"})
	journaled := kind("journaled", mode{scale: 1})
	journaled.Durability = rooms.Journal()
	host.Main(kind("plain", mode{scale: 1}), journaled, kind("large", mode{scale: 10, marked: true}))
}

// mode is a variant of the game.
type mode struct {
	scale  int  // of the map's area, and of the number of its objects
	marked bool // the scenery is tagged marked
}

func kind(name string, m mode) rooms.Kind {
	return rooms.Kind{
		Name: name, TickRate: 40, ShareRate: 40, MaxMembers: 80,
		New:    func() rooms.Handler { return &match{s: newState(), mode: m, size: 1632 * math.Sqrt(float64(m.scale))} },
		Routes: []rooms.Route{rooms.OnJoin((*match).join), rooms.OnInput((*match).steer)},
		Tells:  []any{Killed{}},
	}
}
