package rooms_test

import (
	"fmt"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

// quiz closes its room after a minute without input.
type quiz struct{ rooms.Base }

type Guess struct{ Number int }

func (*quiz) Start(r rooms.Room, start rooms.Start) {
	if start.Why == rooms.Created { // a restored room still has its timers
		r.SetTimer("idle", time.Minute)
	}
}

func (*quiz) guess(r rooms.Room, _ rooms.Member, _ Guess) error {
	r.SetTimer("idle", time.Minute) // replaces the pending timer
	return nil
}

func (*quiz) Timer(r rooms.Room, name string) {
	if name == "idle" {
		r.Close("idle for a minute")
	}
}

// Timers have names, and are saved with the room.
func ExampleTimed() {
	rt := roomtest.New(t, rooms.Kind{
		Name:   "quiz",
		New:    func() rooms.Handler { return &quiz{} },
		Routes: []rooms.Route{rooms.OnInput((*quiz).guess)},
	})
	ann := rt.Join("ann", nil)
	rt.Advance(45 * time.Second)
	ann.Input(Guess{42})
	rt.Restart() // the room migrates to another host

	rt.Advance(45 * time.Second)
	_, closed := rt.Closed()
	fmt.Println("closed:", closed)

	rt.Advance(15 * time.Second)
	fmt.Println(ann.Ended())
	// Output:
	// closed: false
	// room_closed idle for a minute
}
