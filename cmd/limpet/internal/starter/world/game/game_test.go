package game

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/leaderboard"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

// player is a user's two memberships.
type player struct{ profile, place *roomtest.Player }

func logIn(w *roomtest.World, user string) player {
	return player{w.Join("profile", user, nil), w.Join("harbor", user, nil)}
}

func (p player) sees() (s Profile) {
	p.profile.Sees(&s)
	return s
}

func (p player) ask(t *testing.T, request any) roomtest.Message {
	t.Helper()
	response, err := p.profile.Request(request)
	if err != nil {
		t.Fatalf("%+v: %v", request, err)
	}
	return response
}

// gather walks to a find.
func (p player) gather() {
	var f Field
	p.place.Sees(&f)
	before := f.Walkers[p.place.ID()].Score
	p.place.Input(Walk(f.Finds[0]))
	p.place.Await(&f, func() bool { return f.Walkers[p.place.ID()].Score > before })
}

func TestFindsReachTheProfile(t *testing.T) {
	w := roomtest.NewWorld(t, Kinds()...)
	ann := logIn(w, "ann")
	ann.place.Input(Travel{})
	w.Advance(time.Second)
	ann.gather()
	w.Crash()
	if s := ann.sees(); s.Items.Pearls == 0 || !strings.HasPrefix(s.Card.Place, "reef/") {
		t.Errorf("ann has %v in %q", s.Items, s.Card.Place)
	}
}

func TestWhisperAndPresence(t *testing.T) {
	w := roomtest.NewWorld(t, Kinds()...)
	ann, bob := logIn(w, "ann"), logIn(w, "bob")
	bob.profile.Drop()
	ann.ask(t, Whisper{To: "bob", Text: "hello"})
	var card Card
	if ann.ask(t, Find{User: "bob"}).JSON(&card); card.Online || card.Place != bob.place.Room().ID() {
		t.Errorf("bob's card is %+v", card)
	}
	if bob.profile.Back(); bob.sees().Log[0].Text != "hello" {
		t.Errorf("bob's log is %+v", bob.sees().Log)
	}
	if _, err := ann.profile.Request(Whisper{To: "bbo", Text: "hello"}); fmt.Sprint(err) != "refused: no such profile" {
		t.Errorf("a whisper to an unknown user: %v", err)
	}
}

func TestOneLoginPerUser(t *testing.T) {
	w := roomtest.NewWorld(t, Kinds()...)
	first := logIn(w, "ann")
	first.place.Input(Travel{})
	w.Advance(time.Second)
	logIn(w, "ann")
	if first.profile.Connected() || first.place.Connected() {
		t.Error("the first tab is still playing")
	}
	if _, err := w.TryJoin("profile/ann", "bob", nil); err == nil {
		t.Error("bob has joined ann's profile")
	}
}

func TestOfferToAnOfflinePlayerExpires(t *testing.T) {
	w := roomtest.NewWorld(t, Kinds()...)
	ann := player{profile: w.Join("profile", "ann", nil)}
	w.Join("profile", "bob", nil).Leave()
	ann.ask(t, Propose{To: "bob", Give: Items{Shells: 2}})
	if w.Advance(offerFor - time.Second); ann.sees().Items.Shells != 3 {
		t.Fatalf("before the offer expires, ann has %v", ann.sees().Items)
	}
	if w.Advance(2 * time.Second); ann.sees().Items.Shells != 5 {
		t.Errorf("afterwards ann has %v", ann.sees().Items)
	}
}

func TestLedgerTellsWhereItemsWent(t *testing.T) {
	w := roomtest.NewWorld(t, Kinds()...)
	ann, bob := logIn(w, "ann"), player{profile: w.Join("profile", "bob", nil)}
	ann.gather()
	ann.gather()
	ann.place.Leave()
	found := ann.sees().Items.Shells - firstShells
	roomtest.State[Profile](bob.profile.Room()).Items.Pearls = 3 // as limpet data set does
	bob.profile.Room().Restart()
	ann.ask(t, Propose{To: "bob", Give: Items{Shells: 2}, Want: Items{Pearls: 1}})
	for id := range bob.sees().Offers {
		bob.ask(t, Decide{Offer: id, Accept: true})
	}
	w.Crash()
	for user, want := range map[string][]string{
		"ann": {"welcome gift {5 0}", fmt.Sprintf("found {%d 0}", found), "made an offer {-2 0}", "offer was accepted {0 1}"},
		"bob": {"welcome gift {5 0}", "set outside the game {0 3}", "accepted an offer {2 -1}"},
	} {
		var got []string
		ledger := roomtest.State[Profile](w.Room(profileOf(user))).Ledger
		for _, entry := range ledger {
			got = append(got, fmt.Sprintf("%s %v", entry.Cause, entry.Amount))
		}
		if other := ledger[len(ledger)-1].With; !slices.Equal(got, want) || other == profileOf(user) || w.Room(other) == nil {
			t.Errorf("%s has the ledger %+v, want %q", user, ledger, want)
		}
	}
}

func TestTradesSurviveCrashes(t *testing.T) {
	w, rng := roomtest.NewWorld(t, Kinds()...), rand.New(rand.NewPCG(1, 2))
	w.SetLatency(50 * time.Millisecond)
	var players []player
	for i := range 3 {
		players = append(players, player{profile: w.Join("profile", fmt.Sprint(i), nil)})
	}
	accepted := 0
	for range 200 {
		me := players[rng.IntN(3)]
		// Either request may be refused.
		_, _ = me.profile.Request(Propose{To: fmt.Sprint(rng.IntN(4)), Give: Items{Shells: 1}, Want: Items{Shells: rng.Uint32N(3)}})
		for id := range me.sees().Offers {
			if _, err := me.profile.Request(Decide{Offer: id, Accept: true}); err == nil {
				accepted++
			}
		}
		w.Advance(time.Duration(rng.IntN(120)) * time.Millisecond)
		players[rng.IntN(3)].profile.Room().Crash()
	}
	w.Advance(2 * offerFor)
	var sum Items
	for _, p := range players {
		sum.add(p.sees().Items)
	}
	if err := ledgersAddUp(w); err != nil {
		t.Error(err)
	}
	if sum != (Items{Shells: 15}) || accepted < 20 {
		t.Errorf("after %d trades there are %v, want 15 shells", accepted, sum)
	}
}

func TestRankedDuel(t *testing.T) {
	w := roomtest.NewWorld(t, Kinds()...)
	if _, err := w.Room(ranks.Shard("bob")).Command(rooms.UserDeleted{User: "bob"}); err != nil { // he starts again
		t.Fatal(err)
	}
	ann, bob := logIn(w, "ann"), logIn(w, "bob")
	ann.place.Input(Play{})
	bob.place.Input(Play{})
	w.Crash()
	w.Advance(2 * time.Second)
	duel := ann.sees().Card.Place
	if !strings.HasPrefix(duel, "duel/") || bob.place.Room().ID() != duel {
		t.Fatalf("ann is in %q, and bob in %s", duel, bob.place.Room().ID())
	}
	if _, err := w.TryJoin("ranked/main", "ann", nil); err == nil {
		t.Error("ann is in the queue during her duel")
	}
	ann.place = w.Join(duel, "ann", nil) // from a new tab
	var seen Field
	for ann.place.Sees(&seen); !seen.Over; ann.place.Sees(&seen) {
		ann.gather()
	}
	w.Advance(2 * time.Minute)
	a, b := ann.sees().Card, bob.sees().Card
	if a.Rating != 1016 || b.Rating != 984 || !strings.HasPrefix(a.Place, "harbor/") || len(w.Rooms("duel")) > 0 {
		t.Errorf("after the duel: %+v, %+v", a, b)
	}
	ann.ask(t, SetName{"Ann"})
	var result leaderboard.Result
	bob.ask(t, GetRank{}).JSON(&result)
	if e := result.Entries; len(e) != 2 || e[0].Name != "Ann" || e[0].Score != 1016 || e[1].User != "bob" || e[1].Rank != 2 {
		t.Errorf("bob sees the ranks %+v", e)
	}
}

func TestNamesAreUnique(t *testing.T) {
	w := roomtest.NewWorld(t, Kinds()...)
	ann, bob := logIn(w, "ann"), logIn(w, "bob")
	ann.ask(t, SetName{" Sea  Dog "})
	w.Crash()
	if _, err := bob.profile.Request(SetName{"seadog"}); fmt.Sprint(err) != "refused: that name is taken" {
		t.Errorf("bob takes ann's name: %v", err)
	}
	var f Field
	if bob.place.Sees(&f); f.Walkers[ann.place.ID()].Card.Name != "Sea Dog" {
		t.Errorf("bob sees %+v", f.Walkers[ann.place.ID()].Card)
	}
	ann.ask(t, SetName{newCard("cyd").Name})
	if name := logIn(w, "cyd").sees().Card.Name; !strings.HasPrefix(name, ann.sees().Card.Name+" ") {
		t.Errorf("cyd, whose made-up name was taken, is called %q", name)
	}
	w.Advance(10 * time.Second)
	bob.ask(t, SetName{"seadog"})
}

func TestAnEditedNameIsClaimed(t *testing.T) {
	w := roomtest.NewWorld(t, Kinds()...)
	ann, bob := logIn(w, "ann"), logIn(w, "bob")
	ann.ask(t, SetName{"Rude"})
	room := w.Room(profileOf("ann"))
	room.Handler().(*profile).state.Card.Name = "Polite" // as limpet data set does
	room.Restart()
	w.Advance(time.Second)
	var f Field
	if bob.place.Sees(&f); f.Walkers[ann.place.ID()].Card.Name != "Polite" {
		t.Errorf("bob sees %q", f.Walkers[ann.place.ID()].Card.Name)
	}
	if _, err := bob.profile.Request(SetName{"Polite"}); err == nil {
		t.Error("bob has got ann's new name")
	}
	bob.ask(t, SetName{"Rude"})
}

func TestDeletingAUserFreesItsNames(t *testing.T) {
	w := roomtest.NewWorld(t, Kinds()...)
	ann := w.Join("profile", "ann", nil)
	w.SetLatency(time.Second)
	w.Go(func() { _, _ = ann.Request(SetName{"Sea Dog"}) }) // it gets no response
	w.Advance(time.Millisecond)
	for range 2 {
		if _, err := ann.Room().Command(rooms.UserDeleted{User: "ann"}); err != nil {
			t.Fatal(err)
		}
	}
	ann.Leave()
	if w.Advance(time.Minute); len(w.Rooms("name")) > 0 {
		t.Errorf("%s is still taken", w.Rooms("name")[0].ID())
	}
}

func TestAbandonedDuelEnds(t *testing.T) {
	w := roomtest.NewWorld(t, Kinds()...)
	ann := logIn(w, "ann")
	ann.place.Input(Play{})
	w.Advance(botsAfter + 2*time.Second)
	ann.place.Leave()
	w.Advance(2 * time.Minute)
	if s := ann.sees(); len(s.Log) != 1 || s.Card.Place != "" || len(w.Rooms("duel")) > 0 {
		t.Errorf("ann's profile is %+v, and %d duels are left", s, len(w.Rooms("duel")))
	}
}

func TestLonePlayerMeetsABot(t *testing.T) {
	w := roomtest.NewWorld(t, Kinds()...)
	ann := logIn(w, "ann")
	ann.place.Input(Play{})
	w.Advance(botsAfter + countdown + duelFor + 5*time.Second)
	if s := ann.sees(); len(s.Log) != 1 || s.Log[0].Text != "You lost to Bot: rating -16." {
		t.Errorf("ann's log is %+v", s.Log)
	}
}
