package main

import (
	"fmt"
	"testing"

	"github.com/limpet-games/limpet/cmd/limpet/internal/starter/world/game"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

// TestFuzz plays at random, with bots, second tabs, disconnects and crashes. To search for longer, run
// LIMPET_FUZZ=1m go test ./bots. Add your own rules to the invariants.
func TestFuzz(t *testing.T) {
	roomtest.Fuzz(t, roomtest.Game{
		Kinds:  game.Kinds(),
		Join:   []string{"profile", "harbor"},
		Bots:   map[string]func(*roomtest.Player){"profile": func(p *roomtest.Player) { play(p) }},
		Always: followsRules,
		AtRest: nobodyPlays,
	})
}

func followsRules(w *roomtest.World) error {
	for _, rt := range w.Rooms("profile") {
		if rt.Len() > 1 {
			return fmt.Errorf("%s has %d logins", rt.ID(), rt.Len())
		}
	}
	for _, rt := range append(w.Rooms("harbor"), w.Rooms("reef")...) {
		walkers := roomtest.State[game.Field](rt).Walkers
		if len(walkers) != rt.Len() {
			return fmt.Errorf("%s has %d walkers for %d members", rt.ID(), len(walkers), rt.Len())
		}
	}
	return nil
}

func nobodyPlays(w *roomtest.World) error {
	for _, rt := range w.Rooms("profile") {
		if s := roomtest.State[game.Profile](rt); s.Card.Online || s.Card.Place != "" || len(s.Offers) > 0 {
			return fmt.Errorf("%s still has the card %+v and %d offers", rt.ID(), s.Card, len(s.Offers))
		}
	}
	if duels := w.Rooms("duel"); len(duels) > 0 {
		return fmt.Errorf("%s has not closed", duels[0].ID())
	}
	return nil
}
