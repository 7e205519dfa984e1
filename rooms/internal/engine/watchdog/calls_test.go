package watchdog

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor"
)

func noCPU() *CPUReading { return ReadCPU(nil) }

func TestWatchdogTakesARoomOnce(t *testing.T) {
	var p Calls
	looks := func(n int) (told int) {
		for range n {
			if p.abandonIfStuck(noCPU) {
				told++
			}
		}
		return told
	}
	for range 3 { // calls that end are never stuck
		p.Begin()
		if looks(int(StuckAfter/Interval)) != 0 {
			t.Fatal("taken too early")
		}
		if !p.End() {
			t.Fatal("a room that was not taken is")
		}
	}
	p.Begin()
	if looks(50) != 1 {
		t.Error("a room whose call does not end is taken once")
	}
	p.Begin() // as from within the call, or by one who has not noticed
	if p.End() || looks(50) != 0 || !p.Abandoned() {
		t.Error("a room that was taken is not given back")
	}
}

// A process in which too many calls hang gives up no more rooms, and ends also where nobody else takes any.
func TestHangingCallsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var stuck Stuck
		look := func(c *Calls) {
			for range StuckAfter/Interval + 1 {
				stuck.Abandon("tally/one", c, noCPU)
			}
		}
		watch := func(ctx context.Context) error {
			return stuck.Watch(ctx, time.Hour, func() bool { return false }, func() time.Duration { return 0 })
		}
		all := make([]Calls, maxStuck+1)
		for i := range all {
			all[i].Watch(idleRoom(), nil)
			all[i].Begin()
			look(&all[i])
		}
		last := &all[maxStuck]
		if n := stuck.Count(); n != maxStuck || last.Abandoned() {
			t.Errorf("%d rooms given up, want %d, and the last left alone", n, maxStuck)
		}
		if err := watch(t.Context()); err == nil || !strings.Contains(err.Error(), "64 calls") {
			t.Errorf("at the limit: %v", err)
		}
		stuck.Remove(&all[0])
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := watch(ctx); err != nil {
			t.Errorf("with one fewer: %v", err)
		}
		look(last)
		if !last.Abandoned() {
			t.Error("the room that had to wait is not given up when there is a place")
		}
	})
}

// idleRoom returns a room whose handler has not been called.
func idleRoom() *actor.Room {
	k, err := rooms.Kind{Name: "tally", New: func() rooms.Handler { return rooms.Base{} }}.Checked()
	if err != nil {
		panic(err)
	}
	r, err := actor.New(actor.Config{Kind: &k, Room: "tally/one"}, time.Now())
	if err != nil {
		panic(err)
	}
	return r
}
