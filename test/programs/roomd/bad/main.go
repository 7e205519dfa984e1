// Command bad is a build of the end-to-end tests' room host whose rooms fail on start, so its rollout must be stopped.
package main

import (
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/host"
	"github.com/limpet-games/limpet/test/kinds/ledger"
)

// faulty is a ledger that does not start.
type faulty struct{ rooms.Base }

// Start fails.
func (faulty) Start(rooms.Room, rooms.Start) { panic("a bad build") }

func main() {
	k := ledger.Kind("ledger", time.Second)
	k.TickRate = 0 // faulty has no Tick
	k.New = func() rooms.Handler { return faulty{} }
	k.Routes = []rooms.Route{rooms.OnInput(func(faulty, rooms.Room, rooms.Member, []byte) error { return nil })}
	host.Main(k)
}
