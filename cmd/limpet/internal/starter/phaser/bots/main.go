// Command bots runs players that chase the star. limpet load uses it for load tests.
package main

import (
	"time"

	"github.com/limpet-games/limpet/client/bot"
	"github.com/limpet-games/limpet/cmd/limpet/internal/starter/phaser/game"
)

func main() { bot.Main(bot.Bot{Kind: "mygame", Alone: "one", Typed: true, Play: play}) }

func play(me bot.Player) {
	var seen game.State
	for {
		me.Sleep(50 * time.Millisecond)
		me.Sees(&seen)
		if p := seen.Players[me.ID()]; p != nil {
			me.Input(game.Step{X: (seen.Star.X - p.X) / 12, Y: (seen.Star.Y - p.Y) / 12}) // the room clamps each axis to 1
		}
	}
}
