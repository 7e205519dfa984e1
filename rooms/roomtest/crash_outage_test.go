package roomtest_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

// witness records its calls, each with the number of connected members. A turn takes 8 s.
type witness struct {
	rooms.Base
	state testimony
}

var witnessRoutes = []rooms.Route{rooms.OnInput((*witness).Input)}

type testimony struct {
	Calls  []string
	Ends   time.Time
	Ticked time.Duration
}

func (w *witness) State() any { return &w.state }

func (w *witness) note(r rooms.Room, call string) {
	connected := 0
	for m := range r.Members {
		if m.Connected() {
			connected++
		}
	}
	w.state.Calls = append(w.state.Calls, fmt.Sprint(call, ":", connected))
}

func (w *witness) Start(r rooms.Room, why rooms.Start) {
	if why.Why != rooms.Created {
		w.note(r, "start")
		return
	}
	w.state.Ends = r.Now().Add(8 * time.Second)
	r.SetTimer("turn", 8*time.Second)
}

func (w *witness) Input(r rooms.Room, _ rooms.Member, _ []byte) error {
	if r.Now().Before(w.state.Ends) {
		w.note(r, "move")
	}
	return nil
}

func (w *witness) Timer(r rooms.Room, _ string)                       { w.note(r, "timer") }
func (w *witness) Dropped(r rooms.Room, m rooms.Member)               { w.note(r, "-"+m.User()) }
func (w *witness) Back(r rooms.Room, m rooms.Member)                  { w.note(r, "+"+m.User()) }
func (w *witness) Leave(r rooms.Room, _ rooms.Member, _ rooms.Reason) { w.note(r, "leave") }

type tickingWitness struct{ witness }

var tickingWitnessRoutes = []rooms.Route{rooms.OnInput((*tickingWitness).Input)}

func (w *tickingWitness) Tick(_ rooms.Room, dt time.Duration) { w.state.Ticked += dt }

type pausingWitness struct{ witness }

var pausingWitnessRoutes = []rooms.Route{rooms.OnInput((*pausingWitness).Input)}

func (w *pausingWitness) Recovered(r rooms.Room, down time.Duration) {
	w.note(r, down.String())
	w.state.Ends = w.state.Ends.Add(down)
	r.SetTimer("turn", w.state.Ends.Sub(r.Now()))
}

func TestRulesDoNotSeeACrash(t *testing.T) {
	plain := func() rooms.Handler { return new(witness) }
	ticking := func() rooms.Handler { return new(tickingWitness) }
	pausing := func() rooms.Handler { return new(pausingWitness) }
	journal := rooms.Journal()
	for i, tc := range []struct {
		kind rooms.Kind
		want string
	}{
		{rooms.Kind{New: plain, Routes: witnessRoutes, Durability: rooms.Checkpoint(time.Second)}, "start:3 move:3 -cyd:2 timer:2"},
		{rooms.Kind{New: ticking, Routes: tickingWitnessRoutes}, "start:3 move:3 -cyd:2 timer:2"},
		{rooms.Kind{New: pausing, Routes: pausingWitnessRoutes}, "start:3 move:3 40s:3 -cyd:2 timer:2"},
		{rooms.Kind{New: plain, Routes: witnessRoutes, Durability: journal}, "start:3 move:3 -cyd:2 timer:2"},
		{rooms.Kind{New: ticking, Routes: tickingWitnessRoutes, Durability: journal}, "start:3 move:3 -cyd:2 timer:2"},
		{rooms.Kind{New: pausing, Routes: pausingWitnessRoutes, Durability: journal}, "start:3 move:3 40s:3 -cyd:2 timer:2"},
	} {
		tc.kind.Name = "witness"
		rt := roomtest.New(t, tc.kind)
		_, bob, cyd := rt.Join("ann", nil), rt.Join("bob", nil), rt.Join("cyd", nil)
		rt.Join("dan", nil).Drop() // its grace period must not run during the outage
		rt.Advance(7990 * time.Millisecond)
		rt.Checkpoint()
		rt.CrashFor(40*time.Second, func() {
			bob.Input("move")
			cyd.Drop()
		})
		rt.Advance(time.Second)
		got := roomtest.State[testimony](rt)
		if calls := strings.Join(got.Calls[1:], " "); calls != tc.want {
			t.Errorf("kind %d: %s, want %s", i, calls, tc.want)
		}
		if got.Ticked > 9100*time.Millisecond {
			t.Errorf("kind %d: its ticks cover %v", i, got.Ticked)
		}
		rt.Crash() // a journal must replay all that, and a start after a stop
		rt.Restart()
		rt.Crash()
	}
}

func TestTurnClockStopsDuringAnOutage(t *testing.T) {
	for _, d := range []rooms.Durability{rooms.Checkpoint(time.Second), rooms.Journal()} {
		rt := roomtest.New(t, rooms.Kind{Name: "witness", Durability: d, New: func() rooms.Handler { return new(pausingWitness) }, Routes: pausingWitnessRoutes})
		rt.Join("ann", nil)
		rt.Checkpoint()
		rt.Advance(time.Second)
		rt.CrashFor(time.Hour, nil)
		if left := roomtest.State[testimony](rt).Ends.Sub(rt.Now()); left != 7*time.Second {
			t.Errorf("journaled %v: %v are left, want 7s", d.Journaled(), left)
		}
	}
}

// extendingWitness starts a new turn with each move that is in time.
type extendingWitness struct{ witness }

func (w *extendingWitness) Input(r rooms.Room, _ rooms.Member, how []byte) error {
	if r.Now().After(w.state.Ends) {
		return nil
	}
	w.note(r, "move")
	w.state.Ends = r.Now().Add(8 * time.Second)
	if string(how) == "timer" {
		r.SetTimer("turn", 8*time.Second)
	} else if err := rooms.SetAlarm(r, "turn", w.state.Ends); err != nil {
		panic(err)
	}
	return nil
}

func TestTurnThatAResentInputBeginsHasItsFullTime(t *testing.T) {
	for _, how := range []string{"timer", "alarm"} {
		rt := roomtest.New(t, rooms.Kind{Name: "witness", Durability: rooms.Journal(), New: func() rooms.Handler { return new(extendingWitness) }, Routes: []rooms.Route{rooms.OnInput((*extendingWitness).Input)}})
		ann := rt.Join("ann", nil)
		rt.CrashFor(40*time.Second, func() { ann.Input(how) })
		for range 2 { // from the journal, and then from a checkpoint
			rt.Crash()
			rt.Advance(7 * time.Second)
			ann.Input(how)
			rt.Checkpoint()
		}
		rt.Advance(8 * time.Second)
		if calls := strings.Join(roomtest.State[testimony](rt).Calls, " "); calls != "start:1 move:1 start:1 move:1 start:1 move:1 timer:1" {
			t.Errorf("%s: %s", how, calls)
		}
	}
}
