// Command bots runs players that chase the coin. limpet load uses it for load tests.
package main

import (
	"github.com/limpet-games/limpet/client/bot"
	"github.com/limpet-games/limpet/cmd/limpet/internal/starter/realtime/game"
)

func main() { bot.Main(bot.Bot{Kind: "mygame", Alone: "one", Typed: true, Play: play}) }

func play(me bot.Player) {
	var seen struct{ Coin game.Point } // the part of game.State that the bot needs
	for {
		to := seen.Coin
		me.Await(&seen, func() bool { return seen.Coin != to })
		me.Input(game.Walk(seen.Coin))
	}
}
