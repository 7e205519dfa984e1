package game

import (
	"fmt"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

// TestFuzz plays at random, with bots, disconnects and crashes. To search for longer, run LIMPET_FUZZ=1m go test ./game.
func TestFuzz(t *testing.T) {
	roomtest.Fuzz(t, roomtest.Game{
		Kinds:  []rooms.Kind{Kind()},
		Bots:   map[string]func(*roomtest.Player){"mygame": chase},
		Always: followsRules,
	})
}

// chase wins rounds, which random inputs would not.
func chase(me *roomtest.Player) {
	for {
		var s State
		me.Sees(&s)
		me.Input(Walk(s.Coin))
		me.Sleep(250 * time.Millisecond)
	}
}

// followsRules checks what must always be true. Add your own rules here.
func followsRules(w *roomtest.World) error {
	for _, rt := range w.Rooms("mygame") {
		s := roomtest.State[State](rt)
		if len(s.Players) != rt.Len() {
			return fmt.Errorf("%d players for %d members", len(s.Players), rt.Len())
		}
		seats := map[int]bool{}
		for id, p := range s.Players {
			switch {
			case min(p.X, p.Y) < radius-1 || max(p.X, p.Y) > size-radius+1:
				return fmt.Errorf("a player is off the field: %+v", p)
			case seats[p.Seat]:
				return fmt.Errorf("two players have seat %d", p.Seat)
			case p.Coins < 0 || p.Coins > goal || (p.Coins == goal) != (id == s.Winner):
				return fmt.Errorf("player %d has a score of %d, and the winner is %d", id, p.Coins, s.Winner)
			}
			seats[p.Seat] = true
		}
	}
	return nil
}
