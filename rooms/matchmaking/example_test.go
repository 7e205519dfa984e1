package matchmaking_test

import (
	"context"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/matchmaking"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

// duel is a match that admits only the players whom its queue sends.
type duel struct {
	rooms.Base
	match matchmaking.Match
}

func (d *duel) State() any { return &d.match }

func (d *duel) configure(_ rooms.Room, match matchmaking.Match) error {
	d.match = match
	return nil
}

func (d *duel) join(_ rooms.Room, m rooms.Member, _ matchmaking.Seat) error {
	if rooms.LedFrom(m) != d.match.Queue {
		return rooms.Refuse("join the queue first")
	}
	return nil
}

// Three players join a queue, and the two with similar ratings get a match. Here
// package roomtest runs the kinds, which a game would pass to host.Main.
func Example() {
	ratings := map[string]int{"ann": 1500, "bob": 2400, "cyd": 1540} // a game looks them up in profiles
	queue := matchmaking.Kind(matchmaking.Config{
		Name:  "ranked",
		Match: "duel",
		Ticket: func(_ context.Context, a rooms.Applicant) (matchmaking.Ticket, error) {
			return matchmaking.Ticket{Rating: ratings[a.User]}, nil
		},
	})
	w := roomtest.NewWorld(t, queue, rooms.Kind{
		Name:      "duel",
		New:       func() rooms.Handler { return &duel{} },
		Routes:    []rooms.Route{rooms.OnConfigure((*duel).configure), rooms.OnJoin((*duel).join)},
		CreatedBy: rooms.Backend, // the queue can create one, but a client cannot
	})
	ann := w.Join("ranked/eu", "ann", nil)
	bob := w.Join("ranked/eu", "bob", nil)
	cyd := w.Join("ranked/eu", "cyd", nil)
	w.Advance(3 * time.Second)

	match := w.Rooms("duel")[0]
	fmt.Println("ann plays cyd:", ann.Room() == match && cyd.Room() == match)
	fmt.Println("bob waits in", bob.Room().ID())
	// Output:
	// ann plays cyd: true
	// bob waits in ranked/eu
}

// t stands in for the *testing.T that a real test passes to roomtest.
var t exampleT

type exampleT struct{}

func (exampleT) Helper()                   {}
func (exampleT) Logf(string, ...any)       {}
func (exampleT) Errorf(f string, a ...any) { fmt.Printf(f+"\n", a...) }
func (exampleT) Fatalf(f string, a ...any) { panic(fmt.Sprintf(f, a...)) }
