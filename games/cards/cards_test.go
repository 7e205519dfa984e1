package cards

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms/roomtest"
)

// sees returns the table as a player has it.
func sees(p *roomtest.Player) (t Table) {
	p.Sees(&t)
	return t
}

// seated returns a room in which a round has begun, and its players, with the one whose turn it is first.
func seated(t *testing.T, names ...string) (rt *roomtest.Room, players []*roomtest.Player) {
	rt = roomtest.New(t, Kind())
	for _, name := range names {
		players = append(players, rt.Join("", map[string]string{"name": name}))
	}
	rt.Advance(pause)
	first := slices.IndexFunc(players, func(p *roomtest.Player) bool { return p.ID() == sees(p).Turn })
	return rt, slices.Concat(players[first:], players[:first])
}

// best is the move that a player would make by what it sees.
func best(p *roomtest.Player) any {
	table := sees(p)
	top := table.Pile[len(table.Pile)-1]
	for _, c := range table.Hand[p.ID()] {
		if c.rank() == "8" {
			return Play{c, "♥"}
		}
		if c.suit() == table.Suit || c.rank() == top.rank() {
			return Play{c, ""}
		}
	}
	return Draw{}
}

func TestRoundIsPlayed(t *testing.T) {
	rt, players := seated(t, "ann", "bob", "cyd")
	for n := 0; sees(players[0]).Turn != 0; n++ {
		p := players[n%3]
		p.Input(best(p))
		if err := p.Failed(); err != nil {
			t.Fatalf("move %d: %v", n, err)
		}
		if n == 5 {
			rt.Crash()
		}
		s := rt.Handler().(*game).state
		all := slices.Concat(s.Deck, s.Table.Pile)
		for _, p := range players {
			if hand := sees(p).Hand; len(hand) != 1 || !slices.Equal(hand[p.ID()], s.Table.Hand[p.ID()]) {
				t.Fatalf("a player sees hands %v", hand)
			}
			all = append(all, s.Table.Hand[p.ID()]...)
		}
		if slices.Sort(all); len(slices.Compact(all)) != 52 {
			t.Fatalf("%d cards after move %d: %s", len(all), n, all)
		}
	}
	table := sees(players[0])
	won := slices.IndexFunc(table.Seats, func(s *Seat) bool { return s.Player == table.Winner })
	if s := table.Seats[won]; s.Wins != 1 || s.Cards != 0 {
		t.Errorf("the winner is %+v", s)
	}
	rt.Advance(pause)
	if table := sees(players[0]); table.Turn == 0 || len(table.Hand[players[0].ID()]) != dealt {
		t.Errorf("no new round: %+v", table)
	}
}

func TestMovesOutOfOrder(t *testing.T) {
	rt, players := seated(t, "ann", "bob")
	ann, bob := players[0], players[1]
	table := &rt.Handler().(*game).state.Table
	table.Hand[ann.ID()], table.Pile, table.Suit = []Card{"8♣", "Q♦", "10♠"}, []Card{"Q♥"}, "♥"
	for _, tt := range []struct {
		p      *roomtest.Player
		in     any
		answer string
	}{
		{bob, Draw{}, "it is not your turn"},
		{ann, Play{Card: "K♥"}, "you don't have that card"},
		{ann, Play{Card: "10♠"}, "that card does not fit"},
		{ann, Play{Card: "8♣"}, "name the suit that follows the eight"},
		{ann, Play{"8♣", "♥♥"}, "name the suit that follows the eight"},
	} {
		tt.p.Input(tt.in)
		if err := tt.p.Failed(); err == nil || err.Error() != "refused: "+tt.answer {
			t.Errorf("%#v: %v, want %q", tt.in, err, tt.answer)
		}
	}
	ann.Input(Play{"8♣", "♦"})
	if v := sees(bob); v.Suit != "♦" || v.Turn != bob.ID() || v.Pile[1] != "8♣" {
		t.Errorf("after the eight: %+v", v)
	}
	if _, err := rt.TryJoin("", "cyd"); err == nil || err.Error() != "refused: join data must be a JSON object with name" {
		t.Errorf("join with garbled data: %v", err)
	}
}

func TestWhoIsAwayHoldsNobodyUp(t *testing.T) {
	rt, players := seated(t, "ann", "bob", "")
	ann, bob, guest := players[0], players[1], players[2]
	ann.Drop()
	rt.Crash()
	rt.Advance(turnTime)
	if v := sees(bob); v.Turn != bob.ID() || !slices.ContainsFunc(v.Seats, func(s *Seat) bool { return s.Away && s.Cards == dealt+1 }) {
		t.Errorf("ann's turn is not over: %+v", v)
	}
	ann.Back()
	bob.Leave()
	if v := sees(ann); v.Turn != guest.ID() || len(v.Seats) != 2 || v.Seats[0].Away || v.Seats[1].Away {
		t.Errorf("without bob: %+v", v)
	}
	dan := rt.Join("", nil) // plays the next round
	guest.Leave()
	if v := sees(dan); v.Winner != ann.ID() || v.Turn != 0 || len(v.Hand) != 0 {
		t.Errorf("ann is the last one, and has not won: %+v", v)
	}
	ann.Leave()
	rt.Advance(time.Minute)
	if v := sees(dan); v.Turn != 0 {
		t.Errorf("dan plays alone: %+v", v)
	}
}

func TestNames(t *testing.T) {
	for given, want := range map[string]string{" Zoë\n": "Zoë", "\u202eann\x1b": "ann", "\t": "guest", strings.Repeat("é", 20): strings.Repeat("é", 16)} {
		if got := name(given); got != want {
			t.Errorf("%q is shown as %q, want %q", given, got, want)
		}
	}
}

// The deck begins anew with what lies under the top of the pile.
func TestPileIsShuffled(t *testing.T) {
	rt, players := seated(t, "ann", "bob")
	state := &rt.Handler().(*game).state
	state.Deck, state.Table.Pile = nil, []Card{"A♣", "2♣", "3♣"}
	for range 3 {
		players[0].Input(Draw{})
		players[1].Input(Draw{})
	}
	if v := sees(players[0]); !slices.Equal(v.Pile, []Card{"3♣"}) || v.Seats[0].Cards+v.Seats[1].Cards != 2*dealt+2 {
		t.Errorf("pile %s, seats %+v %+v", v.Pile, v.Seats[0], v.Seats[1])
	}
}
