package game

import (
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/leaderboard"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

func TestFuzzExamples(t *testing.T) {
	roomtest.Fuzz(t, roomtest.Game{Words: []string{"oar"}, Kinds: []rooms.Kind{
		ChatKind(), BoardKind(), DiceKind(), ShowKind(), SketchKind(), ShopKind(), CardsKind(), DuelKind(), PadKind(), RaceKind(), QuizKind(),
		LobbyKind(), MatchKind(), ProfileKind(), ZoneKind(), MineKind(), RankedKind(), ArenaKind(), FactoryKind(),
	}})
}

func TestCardReachesZoneAndArena(t *testing.T) {
	w := roomtest.NewWorld(t, ProfileKind(), ZoneKind(), RankedKind(), ArenaKind())
	if _, err := w.TryJoin("zone", "ann", nil); err == nil {
		t.Error("ann joined without a profile")
	}
	w.Join("profile", "ann", nil)
	walker, fighter := w.Join("zone", "ann", nil), w.Join("ranked/eu", "ann", nil)
	w.Advance(2 * time.Minute)
	if card := roomtest.State[Zone](walker.Room()).Cards[walker.ID()]; card.Name != "Newcomer" {
		t.Errorf("the zone has %+v", card)
	}
	if seat := roomtest.State[Arena](fighter.Room()).Seats[fighter.ID()]; seat.Data.Name != "Newcomer" || seat.Rating != 1000 {
		t.Errorf("the arena has %+v", seat)
	}
}

func TestCupIsExtended(t *testing.T) {
	rt, err := roomtest.Create(t, CupKind(), `{"rounds": 3}`)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := rt.Command(`{"type": "Extend", "by": 2}`); string(got) != `{"Rounds":5}` {
		t.Errorf("got %s, %v", got, err)
	}
}

func TestStartedRaceIsNotOffered(t *testing.T) {
	w := roomtest.NewWorld(t, RaceKind())
	ann := w.Join("race", "ann", nil)
	for _, user := range []string{"bob", "cyd", "dee"} {
		w.Join("race", user, nil)
	}
	ann.Leave()
	if w.Join("race", "eve", nil).Room() == ann.Room() {
		t.Error("eve took ann's seat")
	}
}

func TestSlapIsRanked(t *testing.T) {
	w := roomtest.NewWorld(t, SlapKinds()...)
	w.Join("slap", "ann", nil).Input(Slap{})
	w.Advance(10 * time.Second)
	response, err := w.Join("wins/main", "ann", nil).Request(leaderboard.Query{Above: 2, Below: 2})
	if err != nil {
		t.Fatal(err)
	}
	var got leaderboard.Result
	if response.JSON(&got); len(got.Entries) != 1 || got.Entries[0].User != "ann" || got.Entries[0].Score != 1 {
		t.Errorf("got %+v", got)
	}
}
