// Command bots runs players that gather, trade, travel and duel. limpet load uses it for load tests.
package main

import (
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/limpet-games/limpet/client/bot"
	"github.com/limpet-games/limpet/cmd/limpet/internal/starter/world/game"
)

func main() { bot.Main(bot.Bot{Kind: "profile", Typed: true, Play: play}) }

// play plays with two memberships. me follows the transfers from place to place.
func play(profile bot.Player) {
	me := bot.Join(profile, "harbor", "", nil)
	random := rand.New(rand.NewPCG(uint64(me.ID()), 0)).IntN // so that a test can be repeated
	for {
		me.Sleep(time.Duration(1000+random(1000)) * time.Millisecond)
		var mine game.Profile
		profile.Sees(&mine)
		for _, id := range slices.Sorted(maps.Keys(mine.Offers)) {
			_, _ = profile.Ask(game.Decide{Offer: id, Accept: mine.Items.Has(mine.Offers[id].Want)}) // it may have expired
		}
		kind, _ := bot.Room(me)
		if kind == "ranked" {
			continue
		}
		var field game.Field
		me.Sees(&field)
		me.Input(game.Walk(field.Finds[random(len(field.Finds))]))
		if kind == "duel" {
			continue
		}
		switch random(30) {
		case 0:
			me.Input(game.Travel{})
		case 1:
			me.Input(game.Play{})
		case 2:
			delete(field.Walkers, me.ID())
			if others := slices.Sorted(maps.Keys(field.Walkers)); len(others) > 0 {
				to := field.Walkers[others[random(len(others))]].Card.User
				_, _ = profile.Ask(game.Propose{To: to, Give: game.Items{Shells: 2}, Want: game.Items{Pearls: 1}})
			}
		}
	}
}
