package rooms_test

import (
	"fmt"
	"slices"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

// lobby transfers its members to a match when one of them asks.
type lobby struct{ rooms.Base }

type (
	Begin struct{}              // an input
	Side  struct{ Team string } // what each player takes to the match
)

func (*lobby) begin(r rooms.Room, asker rooms.Member, _ Begin) error {
	side := func(m rooms.Member) any {
		if m == asker {
			return Side{"red"}
		}
		return Side{"blue"}
	}
	return rooms.Transfer(r, rooms.To{Kind: "match", Name: "final", Join: side}, slices.Collect(r.Members)...)
}

// match admits only transferred members, so it can trust their join data.
type match struct{ rooms.Base }

func (*match) join(_ rooms.Room, m rooms.Member, side Side) error {
	if rooms.LedFrom(m) == "" {
		return rooms.Refuse("join through the lobby")
	}
	fmt.Println(m.User(), "plays for", side.Team)
	return nil
}

// A lobby transfers its players to a match, each with its own data.
func ExampleTransfer() {
	w := roomtest.NewWorld(t,
		rooms.Kind{Name: "lobby", New: func() rooms.Handler { return &lobby{} }, Routes: []rooms.Route{rooms.OnInput((*lobby).begin)}},
		rooms.Kind{Name: "match", New: func() rooms.Handler { return &match{} }, Routes: []rooms.Route{rooms.OnJoin((*match).join)}},
	)
	ann, bob := w.Join("lobby/main", "ann", nil), w.Join("lobby/main", "bob", nil)
	ann.Input(Begin{})
	fmt.Println("bob is in", bob.Room().ID())

	_, err := w.TryJoin("match/final", "eve", Side{"red"})
	fmt.Println(err)
	// Output:
	// ann plays for red
	// bob plays for blue
	// bob is in match/final
	// refused: join through the lobby
}
