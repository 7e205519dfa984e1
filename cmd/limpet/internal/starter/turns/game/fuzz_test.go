package game

import (
	"fmt"
	"slices"
	"testing"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

// TestFuzz plays at random, with disconnects and crashes. To search for longer, run LIMPET_FUZZ=1m go test ./game.
func TestFuzz(t *testing.T) {
	roomtest.Fuzz(t, roomtest.Game{Kinds: []rooms.Kind{Kind()}, Always: followsRules})
}

// followsRules checks what must always be true. Add your own rules here.
func followsRules(w *roomtest.World) error {
	for _, rt := range w.Rooms("mygame") {
		s := roomtest.State[State](rt)
		marks := map[rooms.MemberID]int{}
		for _, owner := range s.Cells {
			marks[owner]++
		}
		plays := func(id rooms.MemberID) bool {
			return slices.ContainsFunc(s.Players, func(p Player) bool { return p.ID == id })
		}
		switch over := s.Winner != 0 || marks[0] == 0; {
		case len(s.Players) != rt.Len() || len(s.Players) > 2:
			return fmt.Errorf("%d players for %d members", len(s.Players), rt.Len())
		case len(s.Players) < 2:
			if s.Turn != 0 || marks[0] < 9 {
				return fmt.Errorf("a game goes on without two players: %+v", s)
			}
		case over != (s.Turn == 0) || !over && !plays(s.Turn):
			return fmt.Errorf("it is the wrong turn: %+v", s)
		default:
			x, o := marks[s.Players[0].ID], marks[s.Players[1].ID]
			if x+o+marks[0] != 9 || max(x-o, o-x) > 1 || !over && marks[s.Turn] > min(x, o) {
				return fmt.Errorf("the players have not taken turns: %+v", s)
			}
		}
	}
	return nil
}
