package cards

import (
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

const (
	dealt    = 5                // size of the initial hand
	pause    = 5 * time.Second  // before each round
	turnTime = 20 * time.Second // after this, a card is drawn for the player
)

var (
	suits = []string{"♣", "♦", "♥", "♠"}
	ranks = []string{"A", "2", "3", "4", "5", "6", "7", "8", "9", "10", "J", "Q", "K"}
)

// Card is a rank followed by a suit, such as "10♥".
type Card string

func (c Card) rank() string { return strings.TrimRight(string(c), "♣♦♥♠") }
func (c Card) suit() string { return string(c)[len(c.rank()):] }

// deal starts a round with all seated players.
func (g *game) deal(r rooms.Room) {
	t := &g.state.Table
	g.state.Deck, t.Pile, t.Winner = nil, nil, 0
	for _, suit := range suits {
		for _, rank := range ranks {
			g.state.Deck = append(g.state.Deck, Card(rank+suit))
		}
	}
	shuffle(r, g.state.Deck)
	for _, s := range t.Seats {
		g.hold(s, g.take(r, dealt))
	}
	t.Pile = g.take(r, 1)
	t.Suit = t.Pile[0].suit()
	t.Turn = t.Seats[r.Rand().IntN(len(t.Seats))].Player
	g.clock(r, turnTime)
}

func shuffle(r rooms.Room, cards []Card) {
	r.Rand().Shuffle(len(cards), func(i, j int) { cards[i], cards[j] = cards[j], cards[i] })
}

// take removes up to n cards from the deck. If the deck is too small, it first
// shuffles in the pile, except for its top card.
func (g *game) take(r rooms.Room, n int) []Card {
	s, t := &g.state, &g.state.Table
	if under := len(t.Pile) - 1; len(s.Deck) < n && under > 0 {
		used := slices.Clone(t.Pile[:under])
		shuffle(r, used)
		s.Deck, t.Pile = append(used, s.Deck...), slices.Clone(t.Pile[under:])
	}
	rest := max(0, len(s.Deck)-n)
	cards := slices.Clone(s.Deck[rest:])
	s.Deck = s.Deck[:rest]
	return cards
}

// hold sets a player's private hand and its public card count.
func (g *game) hold(s *Seat, hand []Card) {
	g.state.Table.Hand[s.Player], s.Cards = hand, len(hand)
}

func (g *game) fits(c Card) bool {
	t := &g.state.Table
	return c.rank() == "8" || c.suit() == t.Suit || c.rank() == t.Pile[len(t.Pile)-1].rank()
}

// play moves a card from the current player's hand to the pile.
func (g *game) play(r rooms.Room, move Play) {
	t := &g.state.Table
	s, hand := g.seat(t.Turn), t.Hand[t.Turn]
	i := slices.Index(hand, move.Card)
	g.hold(s, slices.Delete(hand, i, i+1))
	t.Pile = append(t.Pile, move.Card)
	if t.Suit = move.Card.suit(); move.Card.rank() == "8" {
		t.Suit = move.Suit
	}
	if s.Cards == 0 {
		g.win(r, s.Player)
	} else {
		g.next(r)
	}
}

// draw gives the current player a card and ends the turn.
func (g *game) draw(r rooms.Room) {
	t := &g.state.Table
	g.hold(g.seat(t.Turn), append(t.Hand[t.Turn], g.take(r, 1)...))
	g.next(r)
}

// next passes the turn to the next player that has cards.
func (g *game) next(r rooms.Room) {
	t := &g.state.Table
	for i := slices.Index(t.Seats, g.seat(t.Turn)) + 1; ; i++ {
		if s := t.Seats[i%len(t.Seats)]; s.Cards > 0 {
			t.Turn = s.Player
			g.clock(r, turnTime)
			return
		}
	}
}

func (g *game) win(r rooms.Room, player rooms.MemberID) {
	t := &g.state.Table
	g.seat(player).Wins++
	t.Turn, t.Winner = 0, player
	g.clock(r, pause)
}

// clock sets the timer, and shares its deadline with the players.
func (g *game) clock(r rooms.Room, d time.Duration) {
	g.state.Table.Ends = r.Now().Add(d)
	r.SetTimer("clock", d)
}

func (g *game) seat(player rooms.MemberID) *Seat {
	seats := g.state.Table.Seats
	return seats[slices.IndexFunc(seats, func(s *Seat) bool { return s.Player == player })]
}

// players returns the number of players in the current round.
func (g *game) players() (n int) {
	for _, s := range g.state.Table.Seats {
		n += min(1, s.Cards)
	}
	return n
}
