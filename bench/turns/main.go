// Command turns has the games by which bench saving measures what it costs to store a move. Each has a kind for each
// durability, such as table-journal.
//
// It uses only public API, because it is also built with earlier releases. bench/colyseus/turns.mjs has the table and the farm on Colyseus.
package main

import (
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/host"
	"github.com/limpet-games/limpet/serve"
)

func main() {
	serve.Main(serve.Game{Name: "turns"})
	var kinds []rooms.Kind
	for _, k := range []rooms.Kind{tableKind(), farmKind(), marketKind(), colonyKind()} {
		kinds = append(kinds, inEachDurability(k)...)
	}
	host.Main(kinds...)
}

func inEachDurability(k rooms.Kind) []rooms.Kind {
	none, checkpoint, journal := k, k, k
	none.Name, none.Durability = k.Name+"-none", rooms.None()
	checkpoint.Name, checkpoint.Durability = k.Name+"-checkpoint", rooms.Checkpoint(time.Second)
	journal.Name, journal.Durability = k.Name+"-journal", rooms.Journal()
	return []rooms.Kind{none, checkpoint, journal}
}
