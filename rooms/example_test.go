package rooms_test

import (
	"fmt"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

// relay forwards each line to the other members.
type relay struct{ rooms.Base }

type (
	Say  struct{ Text string }       // an input
	Said struct{ User, Text string } // a message to the players
)

func (*relay) join(_ rooms.Room, m rooms.Member, _ struct{}) error {
	if m.User() == "" {
		return rooms.Refuse("sign in first")
	}
	return nil
}

func (*relay) say(r rooms.Room, m rooms.Member, in Say) error {
	rooms.Tell(r, r.AllBut(m), Said{m.User(), in.Text})
	return nil
}

// A room has a route for each type of data that it receives. Here package
// roomtest runs it; t is the *testing.T of a test.
func Example() {
	rt := roomtest.New(t, rooms.Kind{
		Name:   "relay",
		New:    func() rooms.Handler { return &relay{} },
		Routes: []rooms.Route{rooms.OnJoin((*relay).join), rooms.OnInput((*relay).say)},
		Tells:  []any{Said{}},
	})
	ann, bob := rt.Join("ann", nil), rt.Join("bob", nil)
	bob.Input(Say{"hello"})
	fmt.Println(ann.Next())

	_, err := rt.TryJoin("", nil)
	fmt.Println(err)
	// Output:
	// {"type":"Said","User":"bob","Text":"hello"}
	// refused: sign in first
}

// t stands in for the *testing.T that a real test passes to roomtest.
var t exampleT

type exampleT struct{}

func (exampleT) Helper()                   {}
func (exampleT) Logf(string, ...any)       {}
func (exampleT) Errorf(f string, a ...any) { fmt.Printf(f+"\n", a...) }
func (exampleT) Fatalf(f string, a ...any) { panic(fmt.Sprintf(f, a...)) }
