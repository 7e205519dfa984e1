package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/cmd/limpet/internal/starter/world/game"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

func TestBotsTradeAndDuel(t *testing.T) {
	w := roomtest.NewWorld(t, game.Kinds()...)
	var profile *roomtest.Player
	for i := range 4 {
		mine := w.Join("profile", fmt.Sprint("bot-", i), nil)
		w.Go(func() { play(mine) })
		profile = mine
	}
	for _, news := range []string{"rating", "you got"} {
		var seen game.Profile
		profile.Await(&seen, func() bool { return strings.Contains(strings.ToLower(fmt.Sprint(seen.Log)), news) }) // in virtual time
	}
}
