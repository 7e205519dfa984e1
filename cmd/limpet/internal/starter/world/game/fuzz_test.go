package game

import (
	"fmt"
	"testing"

	"github.com/limpet-games/limpet/rooms/roomtest"
)

// TestFuzzTrades plays at random, but only in the profiles. Nobody finds anything there, so the sum of all items must not
// change. bots/fuzz_test.go plays the whole game.
func TestFuzzTrades(t *testing.T) {
	roomtest.Fuzz(t, roomtest.Game{Kinds: Kinds(), Join: []string{"profile"}, Always: keepsLimits, AtRest: keepsItems})
}

// TestFuzzNames lets players compete for a few names.
func TestFuzzNames(t *testing.T) {
	roomtest.Fuzz(t, roomtest.Game{Kinds: Kinds(), Join: []string{"profile"}, Words: []string{"Pat", "p a t", "Sam"}, AtRest: ownsNames})
}

// ownsNames checks that each player owns its name, and no other.
func ownsNames(w *roomtest.World) error {
	owners := map[string]string{}
	for _, rt := range w.Rooms("name") {
		owners[rt.ID()] = rt.Handler().(*nameRoom).state.Owner
	}
	for _, rt := range w.Rooms("profile") {
		if name := roomtest.State[Profile](rt).Card.Name; owners[roomOfName(name)] != rt.ID() || len(owners) != len(w.Rooms("profile")) {
			return fmt.Errorf("%s is called %q, and the names belong to %v", rt.ID(), name, owners)
		}
	}
	return nil
}

func keepsLimits(w *roomtest.World) error {
	for _, rt := range w.Rooms("profile") {
		if s := roomtest.State[Profile](rt); len(s.Offers) > maxOffers || len(s.Log) > maxLines {
			return fmt.Errorf("%s has %d offers and %d lines", rt.ID(), len(s.Offers), len(s.Log))
		}
	}
	return nil
}

func keepsItems(w *roomtest.World) error {
	var shells, pearls int64 // a uint32 would hide an underflow
	for _, rt := range w.Rooms("profile") {
		s := roomtest.State[Profile](rt)
		if len(s.Offers) > 0 {
			return fmt.Errorf("an offer to %s has not expired", rt.ID())
		}
		shells, pearls = shells+int64(s.Items.Shells)-firstShells, pearls+int64(s.Items.Pearls)
	}
	if shells != 0 || pearls != 0 {
		return fmt.Errorf("trades have added %d shells and %d pearls", shells, pearls)
	}
	return nil
}
