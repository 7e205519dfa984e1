package words

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

const winGold, dailyGold = 25, 1 << 30 // daily rewards leave the remainder of a sum as it is

func TestFuzz(t *testing.T) {
	roomtest.Fuzz(t, roomtest.Game{
		Kinds: Kinds(func(context.Context, rooms.Task) ([]byte, error) { return nil, nil }),
		Words: []string{"reef"},
		Setup: func(w *roomtest.World) {
			w.SetTable(table, func(b *Balance) { b.WinGold, b.Daily = winGold, []int{dailyGold} })
		},
		Eventually: profilesKnowTheirSeats,
		AtRest:     func(w *roomtest.World) error { return errors.Join(profilesKnowTheirSeats(w), goldIsConserved(w)) },
	})
}

func goldIsConserved(w *roomtest.World) error {
	surplus := 0
	for _, rt := range w.Rooms("profile") {
		p := roomtest.State[profile](rt)
		surplus += p.Gold - 100 - winGold*p.Wins
	}
	for _, rt := range w.Rooms("guild") {
		surplus += roomtest.State[guild](rt).Bank
	}
	if surplus%dailyGold != 0 {
		return fmt.Errorf("the gold is off by %d", surplus%dailyGold)
	}
	return nil
}

func profilesKnowTheirSeats(w *roomtest.World) error {
	known, seats := 0, 0
	for _, rt := range w.Rooms("profile") {
		p := roomtest.State[profile](rt)
		known += len(p.Matches)
		if p.Guild != "" {
			known++
		}
	}
	for _, rt := range append(w.Rooms("match"), w.Rooms("guild")...) {
		seats += rt.Len()
	}
	if known != seats {
		return fmt.Errorf("the profiles know of %d seats, and there are %d", known, seats)
	}
	return nil
}
