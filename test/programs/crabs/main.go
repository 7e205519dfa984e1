// Command crabs has players who look for crabs in the sample game lantern, for "limpet load" on a cluster that runs
// nothing but what a release has.
package main

import (
	"math/rand/v2"
	"time"

	"github.com/limpet-games/limpet/client/bot"
	"github.com/limpet-games/limpet/games/lantern"
)

func main() { bot.Main(bot.Bot{Kind: "lantern", Play: play}) }

func play(me bot.Player) {
	for {
		me.Input(lantern.Way{X: rand.Float64()*2 - 1, Y: rand.Float64()*2 - 1})
		me.Sleep(200 * time.Millisecond)
	}
}
