// Command bots runs players that pick a random free cell. limpet load uses it for load tests.
package main

import (
	"math/rand/v2"
	"time"

	"github.com/limpet-games/limpet/client/bot"
	"github.com/limpet-games/limpet/cmd/limpet/internal/starter/turns/game"
)

func main() { bot.Main(bot.Bot{Kind: "mygame", Typed: true, Play: play}) }

func play(me bot.Player) {
	random := rand.New(rand.NewPCG(uint64(me.ID()), 0)) // so that a test can be repeated
	var seen game.State
	for {
		me.Sleep(time.Second) // think time
		me.Await(&seen, func() bool { return seen.Turn == me.ID() })
		cell := random.IntN(9)
		for seen.Cells[cell] != 0 {
			cell = random.IntN(9)
		}
		me.Input(game.Move{Cell: cell})
	}
}
