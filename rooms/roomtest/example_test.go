package roomtest_test

import (
	"fmt"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

// raffle is the room under test. Players pay into a pot, until a minute passes without a payment.
type raffle struct {
	rooms.Base
	state raffleState
}

type raffleState struct {
	Pot  int
	Paid rooms.Own[int] // each player sees only its own entry
}

type Stake struct{ Coins int } // an input

func (g *raffle) State() any                   { return &g.state }
func (g *raffle) Shared() rooms.View           { return &g.state }
func (g *raffle) Timer(r rooms.Room, _ string) { r.Close("time is up") }

func (g *raffle) stake(r rooms.Room, m rooms.Member, in Stake) error {
	if in.Coins < 1 || in.Coins > 10 {
		return rooms.Refuse("pay 1 to 10 coins")
	}
	g.state.Pot += in.Coins
	g.state.Paid[m.ID()] += in.Coins
	r.SetTimer("end", time.Minute)
	return nil
}

var raffleKind = rooms.Kind{
	Name:   "raffle",
	New:    func() rooms.Handler { return &raffle{state: raffleState{Paid: rooms.Own[int]{}}} },
	Routes: []rooms.Route{rooms.OnInput((*raffle).stake)},
}

// Players join and send inputs, and the test checks what they see.
func Example() {
	rt := roomtest.New(t, raffleKind)
	ann, bob := rt.Join("ann", nil), rt.Join("bob", nil)

	ann.Input(Stake{Coins: 5})
	var seen raffleState
	bob.Sees(&seen)
	fmt.Println("pot:", seen.Pot)

	bob.Input(Stake{Coins: -5})
	fmt.Println(bob.Failed())
	// Output:
	// pot: 5
	// refused: pay 1 to 10 coins
}

// Advance runs timers and ticks at their scheduled times.
func ExampleRoom_Advance() {
	rt := roomtest.New(t, raffleKind)
	rt.Join("ann", nil).Input(Stake{Coins: 5})

	rt.Advance(59 * time.Second)
	_, closed := rt.Closed()
	fmt.Println("closed:", closed)
	rt.Advance(2 * time.Second)
	_, closed = rt.Closed()
	fmt.Println("closed:", closed)
	// Output:
	// closed: false
	// closed: true
}

// A crash rewinds the room to its last checkpoint. The players stay connected,
// and resend the lost inputs, which are applied once.
func ExampleRoom_Crash() {
	rt := roomtest.New(t, raffleKind)
	ann := rt.Join("ann", nil)
	ann.Input(Stake{Coins: 5})
	rt.Checkpoint()
	ann.Input(Stake{Coins: 7})

	rt.Crash()
	var seen raffleState
	ann.Sees(&seen)
	fmt.Println("pot:", seen.Pot)
	// Output: pot: 12
}

// A player that reconnects within the grace period catches up with the room.
func ExamplePlayer_Drop() {
	rt := roomtest.New(t, raffleKind)
	ann, bob := rt.Join("ann", nil), rt.Join("bob", nil)

	ann.Drop()
	bob.Input(Stake{Coins: 5})
	ann.Input(Stake{Coins: 6}) // kept by the client
	ann.BackAfter(3 * time.Second)
	var seen raffleState
	ann.Sees(&seen)
	fmt.Println("pot:", seen.Pot)

	ann.Drop()
	ann.BackAfter(40 * time.Second)
	fmt.Println(ann.Ended())
	// Output:
	// pot: 11
	// grace_over the membership has ended
}

// Each player sees only its own part of the shared state.
func ExamplePlayer_Sees() {
	rt := roomtest.New(t, raffleKind)
	ann, bob := rt.Join("ann", nil), rt.Join("bob", nil)
	ann.Input(Stake{Coins: 5})
	bob.Input(Stake{Coins: 2})

	var seen raffleState
	bob.Sees(&seen)
	_, visible := seen.Paid[ann.ID()]
	fmt.Println("bob has paid", seen.Paid[bob.ID()], "of", seen.Pot)
	fmt.Println("he sees ann's entry:", visible)
	// Output:
	// bob has paid 2 of 7
	// he sees ann's entry: false
}

// t stands in for the *testing.T that a real test passes to roomtest.
var t exampleT

type exampleT struct{}

func (exampleT) Helper()                   {}
func (exampleT) Logf(string, ...any)       {}
func (exampleT) Errorf(f string, a ...any) { fmt.Printf(f+"\n", a...) }
func (exampleT) Fatalf(f string, a ...any) { panic(fmt.Sprintf(f, a...)) }
