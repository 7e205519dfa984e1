// Recipes is a game that consists of the manual's tested examples. To try its pages, run
// "limpet dev --roomd . --pages web" in this directory.
package main

import (
	"github.com/limpet-games/limpet/rooms/host"
	"github.com/limpet-games/limpet/test/recipes/game"
)

func main() {
	host.HandleFunc("GET /log/{part}", servePart)
	host.Main(game.BlitzKind(), game.BattleKind(), game.LogKind(), game.OffersKind(), game.PostalKind())
}
