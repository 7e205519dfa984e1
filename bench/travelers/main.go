// Command travelers runs bots that gather in the world template, and often go to the other zone. They never queue for a duel, so
// all their transfers are of one kind.
package main

import (
	"math/rand/v2"
	"time"

	"github.com/limpet-games/limpet/client/bot"
)

// The template's inputs, which are sent with these names.
type (
	// Walk is a destination.
	Walk struct {
		X float64 `json:"x"`
		Y float64 `json:"y"`
	}
	// Travel asks for a transfer.
	Travel struct{}
)

func main() { bot.Main(bot.Bot{Kind: "profile", Typed: true, Play: play}) }

func play(profile bot.Player) {
	me := bot.Join(profile, "harbor", "", nil)
	for {
		me.Sleep(time.Second + rand.N(time.Second))
		var field struct{ Finds []Walk }
		me.Sees(&field)
		if rand.N(3) == 0 {
			me.Input(Travel{})
		} else {
			me.Input(field.Finds[rand.N(len(field.Finds))])
		}
	}
}
