// Command bots plays the games of bench/plain.
package main

import (
	"math/rand/v2"
	"os"
	"time"

	"github.com/limpet-games/limpet/client/bot"
)

// Cursor is the input of all kinds.
type Cursor struct{ X, Y int }

func main() {
	kind, pause := os.Getenv("KIND"), 50*time.Millisecond
	if kind == "rows" {
		pause = time.Second
	}
	bot.Main(bot.Bot{Kind: kind, Typed: true, Play: func(me bot.Player) {
		for me.Sleep(rand.N(pause)); ; me.Sleep(pause) {
			me.Input(Cursor{rand.IntN(2000), rand.IntN(2000)})
		}
	}})
}
