package bot_test

import (
	"fmt"
	"time"

	"github.com/limpet-games/limpet/client/bot"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

// well is a room in which the players dig together.
type well struct {
	rooms.Base
	state struct{ Depth int }
}

func (w *well) State() any         { return &w.state }
func (w *well) Shared() rooms.View { return &w.state }

type Dig struct{} // an input

func (w *well) dig(rooms.Room, rooms.Member, Dig) error {
	w.state.Depth++
	return nil
}

// play is the bot. It digs three times, and waits to see each result.
func play(me bot.Player) {
	var seen struct{ Depth int }
	for range 3 {
		me.Sees(&seen)
		before := seen.Depth
		me.Input(Dig{})
		me.Await(&seen, func() bool { return seen.Depth > before })
		fmt.Println("depth", seen.Depth)
		me.Sleep(time.Second)
	}
}

// A bot is a function. Here package roomtest runs it in virtual time. For a load
// test, a program passes the same function to Main:
//
//	func main() { bot.Main(bot.Bot{Kind: "well", Typed: true, Play: play}) }
func Example() {
	rt := roomtest.New(t, rooms.Kind{
		Name:   "well",
		New:    func() rooms.Handler { return &well{} },
		Routes: []rooms.Route{rooms.OnInput((*well).dig)},
	})
	rt.Go(func() { play(rt.Join("bot", nil)) })
	rt.Advance(10 * time.Second)
	// Output:
	// depth 1
	// depth 2
	// depth 3
}

// t stands in for the *testing.T that a real test passes to roomtest.
var t exampleT

type exampleT struct{}

func (exampleT) Helper()                   {}
func (exampleT) Logf(string, ...any)       {}
func (exampleT) Errorf(f string, a ...any) { fmt.Printf(f+"\n", a...) }
func (exampleT) Fatalf(f string, a ...any) { panic(fmt.Sprintf(f, a...)) }
