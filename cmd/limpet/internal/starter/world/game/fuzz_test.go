package game

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/client/bot"
	"github.com/limpet-games/limpet/rooms/leaderboard"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

// These tests play at random, with second tabs, disconnects and crashes. To search for longer, run
// LIMPET_FUZZ=1m go test ./game. Add your own rules to the invariants.

// TestFuzzProfiles stays in the profiles, where players trade, whisper and compete for a few names.
func TestFuzzProfiles(t *testing.T) {
	const elsewhere = "TestFuzzPlaces goes there"
	fuzz(t, roomtest.Game{
		Join:   []string{"profile"},
		Words:  []string{"Pat", "p a t", "Sam"},
		Ignore: map[string]string{"unreached harbor": elsewhere, "unreached reef": elsewhere, "unreached duel": elsewhere},
	})
}

// TestFuzzPlaces plays the whole game.
func TestFuzzPlaces(t *testing.T) {
	fuzz(t, roomtest.Game{
		Join:   []string{"profile", "harbor"},
		Bots:   map[string]func(*roomtest.Player){"profile": compete},
		Ignore: map[string]string{"unreached profile": "TestFuzzProfiles covers it"},
	})
}

func fuzz(t *testing.T, g roomtest.Game) {
	t.Parallel()
	var seen history
	g.Kinds = Kinds()
	g.Setup = func(*roomtest.World) { seen = history{fields: map[*roomtest.Room]snapshot{}} }
	g.Always = func(w *roomtest.World) error {
		return errors.Join(keepsLimits(w), ledgersAddUp(w), seen.watchFields(w))
	}
	g.Eventually = func(w *roomtest.World) error { return errors.Join(knowsPlaces(w), ownsNames(w)) }
	g.AtRest = func(w *roomtest.World) error {
		return errors.Join(nobodyPlays(w), seen.keepsItems(w), seen.ratesDuels(w))
	}
	roomtest.Fuzz(t, g)
}

// compete gathers and duels, which random inputs seldom do.
func compete(profile *roomtest.Player) {
	me := bot.Join(profile, "harbor", "", nil)
	for {
		me.Sleep(500 * time.Millisecond)
		if kind, _ := bot.Room(me); kind != "ranked" {
			var f Field
			me.Sees(&f)
			if w := f.Walkers[me.ID()]; kind != "duel" && w != nil && w.Score > 0 {
				me.Input(Play{})
			} else {
				me.Input(Walk(f.Finds[0]))
			}
		}
	}
}

func keepsLimits(w *roomtest.World) error {
	for _, rt := range w.Rooms("profile") {
		switch s := roomtest.State[Profile](rt); {
		case rt.Len() > 1 || s.Card.Online != slices.ContainsFunc(rt.Players(), (*roomtest.Player).Connected):
			return fmt.Errorf("%s has %d logins, and the card %+v", rt.ID(), rt.Len(), s.Card)
		case len(s.Offers) > maxOffers || len(s.Log) > maxLines:
			return fmt.Errorf("%s has %d offers and %d lines", rt.ID(), len(s.Offers), len(s.Log))
		case max(s.Items.Shells, s.Items.Pearls) > math.MaxInt32:
			return fmt.Errorf("%s has given away more than it had, and now has %v", rt.ID(), s.Items)
		case len(s.Card.Name) < minName || len(s.Card.Name) > maxName:
			return fmt.Errorf("%s is called %q", rt.ID(), s.Card.Name)
		case slices.ContainsFunc(s.Log, func(l Line) bool { return l.From != nil && (l.Text == "" || len([]rune(l.Text)) > maxWhisper) }):
			return fmt.Errorf("%s has heard a whisper that is empty or too long", rt.ID())
		}
	}
	return nil
}

// ledgersAddUp checks that each transaction leads from one balance to the next, and the last to the inventory. So it fails
// if the game changes an inventory without transact.
func ledgersAddUp(w *roomtest.World) error {
	for _, rt := range w.Rooms("profile") {
		s := roomtest.State[Profile](rt)
		var balance Items
		for i, t := range s.Ledger {
			addsUp := int64(balance.Shells)+t.Amount.Shells == int64(t.Balance.Shells) && int64(balance.Pearls)+t.Amount.Pearls == int64(t.Balance.Pearls)
			followsDropped := i == 0 && len(s.Ledger) == maxTransactions
			if !addsUp && !followsDropped || t.Cause == causeOutside {
				return fmt.Errorf("%s had %v before %+v", rt.ID(), balance, t)
			}
			balance = t.Balance
		}
		if balance != s.Items || len(s.Ledger) > maxTransactions {
			return fmt.Errorf("%s has %v, but its %d transactions lead to %v", rt.ID(), s.Items, len(s.Ledger), balance)
		}
	}
	return nil
}

func places(w *roomtest.World) []*roomtest.Room {
	return slices.Concat(w.Rooms("harbor"), w.Rooms("reef"), w.Rooms("duel"))
}

func isDuel(rt *roomtest.Room) bool { return strings.HasPrefix(rt.ID(), "duel/") }

// knowsPlaces checks that profiles and places agree on who is where. They may differ while messages are on their way.
func knowsPlaces(w *roomtest.World) error {
	at := map[string]string{}
	for _, rt := range places(w) {
		f := roomtest.State[Field](rt)
		if isDuel(rt) && (f.Over && rt.Len() > 0 || !f.Over && w.Now().After(f.Ends)) {
			return fmt.Errorf("%s does not end", rt.ID())
		}
		for _, id := range slices.Sorted(maps.Keys(f.Walkers)) {
			if id == botID {
				continue
			}
			shown := f.Walkers[id].Card
			card := roomtest.State[Profile](w.Room(profileOf(shown.User))).Card
			if card.Place == rt.ID() && card.Name == shown.Name {
				at[card.User] = rt.ID()
			} else if !isDuel(rt) { // a duel keeps the walkers of those who have gone elsewhere
				return fmt.Errorf("%s shows %q, whose card is %+v", rt.ID(), shown.Name, card)
			}
		}
	}
	for _, rt := range w.Rooms("profile") {
		if card := roomtest.State[Profile](rt).Card; card.Place != at[card.User] {
			return fmt.Errorf("%s does not show %+v", card.Place, card)
		}
	}
	return nil
}

// ownsNames checks that each player owns its name, and no other.
func ownsNames(w *roomtest.World) error {
	owners := map[string]string{}
	for _, rt := range w.Rooms("name") {
		owners[rt.ID()] = rt.Handler().(*nameRoom).state.Owner
	}
	profiles := w.Rooms("profile")
	for _, rt := range profiles {
		if s := roomtest.State[Profile](rt); owners[roomOfName(s.Card.Name)] != rt.ID() || len(owners) != len(profiles) || s.Claiming != "" {
			return fmt.Errorf("%s is called %q and claims %q, and the names belong to %v", rt.ID(), s.Card.Name, s.Claiming, owners)
		}
	}
	return nil
}

func nobodyPlays(w *roomtest.World) error {
	for _, rt := range w.Rooms("profile") {
		if s := roomtest.State[Profile](rt); s.Card.Place != "" || len(s.Offers) > 0 {
			return fmt.Errorf("%s still has the card %+v and %d offers", rt.ID(), s.Card, len(s.Offers))
		}
	}
	if duels := w.Rooms("duel"); len(duels) > 0 {
		return fmt.Errorf("%s has not closed", duels[0].ID())
	}
	return nil
}

// history is what has happened in the places during a script.
type history struct {
	fields      map[*roomtest.Room]snapshot // at the previous check; closed duels stay
	least, most Items                       // that players have found
}

type snapshot struct {
	at      time.Time
	state   *Field // another one after a crash
	finds   []Point
	walkers map[*Walker]Point
}

// watchFields checks the places, and records what has happened there since the previous check.
func (h *history) watchFields(w *roomtest.World) error {
	for _, rt := range places(w) {
		f := roomtest.State[Field](rt)
		before, now := h.fields[rt], snapshot{w.Now(), f, slices.Clone(f.Finds), map[*Walker]Point{}}
		h.fields[rt] = now
		reach := speed*max(1, math.Ceil(float64(now.at.Sub(before.at))/float64(50*time.Millisecond))) + 0.01 // a tick may follow a check at once
		users := map[string]bool{}
		for _, p := range f.Walkers {
			now.walkers[p], users[p.Card.User] = Point{p.X, p.Y}, true
			switch was, known := before.walkers[p]; {
			case min(p.X, p.Y) < radius-1 || max(p.X, p.Y) > size-radius+1:
				return fmt.Errorf("a walker in %s is off the field: %+v", rt.ID(), p)
			case known && math.Hypot(p.X-was.X, p.Y-was.Y) > reach:
				return fmt.Errorf("a walker in %s has moved too fast, from %v to %+v", rt.ID(), was, p)
			case isDuel(rt) && (p.Score > goal || p.Score == goal && !f.Over || known && was != now.walkers[p] && now.at.Before(f.Starts)):
				return fmt.Errorf("a walker in %s plays before the start or after the end: %+v", rt.ID(), p)
			}
		}
		if isDuel(rt) && (len(f.Walkers) > 2 || len(f.Walkers) < len(before.walkers) || len(users) < len(f.Walkers) || rt.Len() > len(f.Walkers)) ||
			!isDuel(rt) && (len(f.Walkers) != rt.Len() || len(f.Finds) != findsPerZone) {
			return fmt.Errorf("%s has %d walkers of %d users, %d members and %d finds", rt.ID(), len(f.Walkers), len(users), rt.Len(), len(f.Finds))
		}
		for i, was := range before.finds {
			if zone, is := rt.Handler().(*zone); is && was != f.Finds[i] {
				h.least.add(zone.find)
				for range max(len(before.walkers), len(now.walkers)) { // each may have taken it in the same tick
					h.most.add(zone.find)
				}
			}
		}
	}
	return nil
}

// keepsItems checks that the players have what they began with and have found: trades only move items.
func (h *history) keepsItems(w *roomtest.World) error {
	var all, first Items
	for _, rt := range w.Rooms("profile") {
		all.add(roomtest.State[Profile](rt).Items)
		first.Shells += firstShells
	}
	least, most := first, first
	least.add(h.least)
	if most.add(h.most); !all.Has(least) || !most.Has(all) {
		return fmt.Errorf("the players have %v, but began with %v and found %v", all, first, h.least)
	}
	return nil
}

// ratesDuels checks that each duel has counted once, and that the leaderboard agrees.
func (h *history) ratesDuels(w *roomtest.World) error {
	outcomes := map[string][]int{} // by user: 1 for a win, 0 for a draw and -1 for a loss
	for rt, last := range h.fields {
		for _, me := range last.state.Walkers {
			for _, other := range last.state.Walkers {
				if isDuel(rt) && me != other {
					outcomes[me.Card.User] = append(outcomes[me.Card.User], min(max(me.Score-other.Score, -1), 1))
				}
			}
		}
	}
	for _, rt := range w.Rooms("profile") {
		card, expected := roomtest.State[Profile](rt).Card, 1000
		duels := outcomes[card.User]
		for _, outcome := range duels {
			expected += 16 * outcome
		}
		if max(card.Rating-expected, expected-card.Rating) > 12*len(duels) {
			return fmt.Errorf("%s has the rating %d after the duels %v", rt.ID(), card.Rating, duels)
		}
		if len(duels) == 0 {
			continue
		}
		response, err := w.Join("profile", card.User, nil).Request(GetRank{})
		if err != nil {
			return err
		}
		var board leaderboard.Result
		response.JSON(&board)
		if !slices.ContainsFunc(board.Entries, func(e leaderboard.Entry) bool { return e.Name == card.Name && e.Score == int64(card.Rating) }) {
			return fmt.Errorf("the leaderboard has %+v for %+v", board.Entries, card)
		}
	}
	return nil
}
