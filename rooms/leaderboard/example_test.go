package leaderboard_test

import (
	"fmt"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/leaderboard"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

var catches = leaderboard.New(leaderboard.Config{Name: "catches", Mode: leaderboard.Sum})

// pond is a room that gives a point for each fish.
type pond struct{ rooms.Base }

type Catch struct{} // an input

func (*pond) catch(r rooms.Room, m rooms.Member, _ Catch) error {
	return catches.Submit(r, leaderboard.Score{User: m.User(), Score: 1})
}

// A room submits scores, and whoever joins the board's main room sees the top. Here
// package roomtest runs the kinds, which a game would pass to host.Main.
func Example() {
	kinds := append(catches.Kinds(), rooms.Kind{
		Name:   "pond",
		New:    func() rooms.Handler { return &pond{} },
		Routes: []rooms.Route{rooms.OnInput((*pond).catch)},
	})
	w := roomtest.NewWorld(t, kinds...)
	ann, bob := w.Join("pond/north", "ann", nil), w.Join("pond/south", "bob", nil)
	ann.Input(Catch{})
	bob.Input(Catch{})
	bob.Input(Catch{})

	visitor := w.Join(catches.Room(), "cyd", nil)
	w.Advance(5 * time.Second)
	var top leaderboard.Top
	visitor.Sees(&top)
	for _, e := range top.Entries {
		fmt.Printf("%d. %s has %d\n", e.Rank, e.User, e.Score)
	}
	// Output:
	// 1. bob has 2
	// 2. ann has 1
}

// t stands in for the *testing.T that a real test passes to roomtest.
var t exampleT

type exampleT struct{}

func (exampleT) Helper()                   {}
func (exampleT) Logf(string, ...any)       {}
func (exampleT) Errorf(f string, a ...any) { fmt.Printf(f+"\n", a...) }
func (exampleT) Fatalf(f string, a ...any) { panic(fmt.Sprintf(f, a...)) }
