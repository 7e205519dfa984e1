package roomtest_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

// stopwatch records each input and timer with its tick and its times. The input "arm" sets a timer.
type stopwatch struct {
	rooms.Base
	state laps
}

type laps struct {
	Ticks int
	Last  int64 // the highest Now
	All   []lap
}

type lap struct {
	What      string
	Tick      int
	Now, Sent int64 // in milliseconds
}

func (s *stopwatch) State() any { return &s.state }

func (s *stopwatch) now(r rooms.Room) int64 {
	if r.Now().UnixNano() < s.state.Last {
		panic("Now has decreased")
	}
	s.state.Last = r.Now().UnixNano()
	return r.Now().UnixMilli()
}

func (s *stopwatch) Input(r rooms.Room, m rooms.Member, what []byte) error {
	s.state.All = append(s.state.All, lap{string(what), s.state.Ticks, s.now(r), rooms.SentTime(m).UnixMilli()})
	if string(what) == "arm" {
		r.SetTimer("fuse", 300*time.Millisecond)
	}
	return nil
}

func (s *stopwatch) Timer(r rooms.Room, name string) {
	s.state.All = append(s.state.All, lap{What: name, Tick: s.state.Ticks, Now: s.now(r)})
}

type tickingStopwatch struct{ stopwatch }

func (s *tickingStopwatch) Tick(r rooms.Room, _ time.Duration) {
	s.now(r)
	s.state.Ticks++
}

type recoveringStopwatch struct{ stopwatch }

func (*recoveringStopwatch) Recovered(rooms.Room, time.Duration) {}

type tickingRecoverer struct {
	tickingStopwatch
	down  time.Duration `cbor:"-"`
	ticks int           `cbor:"-"` // before Recovered
}

func (s *tickingRecoverer) Recovered(_ rooms.Room, down time.Duration) {
	s.down, s.ticks = down, s.state.Ticks
}

var durabilities = []rooms.Durability{rooms.Checkpoint(time.Second), rooms.Journal()}

func timedRoom(t *testing.T, d rooms.Durability, h func() rooms.Handler) (rt *roomtest.Room, ann, bob *roomtest.Player) {
	rt = roomtest.New(t, rooms.Kind{Name: "watch", Durability: d, New: h, Routes: inputRoutes})
	ann, bob = rt.Join("ann", nil), rt.Join("bob", nil)
	rt.Advance(time.Second)
	rt.Checkpoint()
	return rt, ann, bob
}

func newTickingStopwatch() rooms.Handler { return new(tickingStopwatch) }

func TestShortCrashChangesNoInputsTickOrTime(t *testing.T) {
	play := func(seed uint64, d rooms.Durability, crashes bool) laps {
		rng := rand.New(rand.NewPCG(seed, 0))
		rt, ann, bob := timedRoom(t, d, newTickingStopwatch)
		act := func(gap int) {
			for i := range rng.IntN(8) {
				rt.Advance(time.Duration(2+rng.IntN(gap)) * time.Millisecond)
				[]*roomtest.Player{ann, bob}[rng.IntN(2)].Input(fmt.Sprint(i))
			}
			rt.Advance(time.Duration(2+rng.IntN(gap)) * time.Millisecond)
		}
		for range 2 {
			act(400)
			ann.Input("arm")
			rt.Advance(400 * time.Millisecond)
			if crashes {
				rt.CrashFor(0, func() { act(60) })
			} else {
				act(60)
			}
		}
		act(400)
		return *roomtest.State[laps](rt)
	}
	for seed := range uint64(20) {
		for _, d := range durabilities {
			got, want := play(seed, d, true), play(seed, d, false)
			if !slices.Equal(got.All, want.All) || got.Ticks != want.Ticks {
				t.Fatalf("seed %d, journaled %v:\n got %v\nwant %v", seed, d.Journaled(), got, want)
			}
		}
	}
}

// holdKey plays for 300 ms, and then holds a key from 0.1 s to 4.1 s of an outage. It returns the ticks before that.
func holdKey(t *testing.T, rt *roomtest.Room, p *roomtest.Player) (seen int) {
	rt.Advance(300 * time.Millisecond)
	seen, crashed := roomtest.State[laps](rt).Ticks, rt.Now().UnixMilli()
	rt.CrashFor(10*time.Second, func() {
		rt.Advance(100 * time.Millisecond)
		p.Input("press")
		rt.Advance(4 * time.Second)
		p.Input("release")
	})
	var got []string
	for _, l := range roomtest.State[laps](rt).All {
		got = append(got, fmt.Sprint(l.What, ":", l.Sent-crashed))
	}
	if want := []string{"press:100", "release:4100"}; !slices.Equal(got, want) {
		t.Fatalf("the inputs were sent at %v, want %v", got, want)
	}
	return seen
}

func TestHalfASecondOfALongOutageIsPlayed(t *testing.T) {
	for _, d := range durabilities {
		rt, ann, _ := timedRoom(t, d, newTickingStopwatch)
		seen := holdKey(t, rt, ann)
		got := roomtest.State[laps](rt)
		if got.All[0].Tick != seen+2 || got.All[1].Tick != seen+10 || got.Ticks > seen+11 {
			t.Errorf("journaled %v: after %d ticks, want the press 2 ticks later, and the release 10: %v", d.Journaled(), seen, got)
		}
	}
}

func TestNoUnseenTickPrecedesRecovered(t *testing.T) {
	for _, d := range durabilities {
		rt, ann, _ := timedRoom(t, d, func() rooms.Handler { return new(tickingRecoverer) })
		seen := holdKey(t, rt, ann)
		if h := rt.Handler().(*tickingRecoverer); h.ticks != seen || h.down.Round(time.Second) != 10*time.Second {
			t.Errorf("journaled %v: down for %v after %d ticks, want 10s after %d", d.Journaled(), h.down, h.ticks, seen)
		}
	}
}

func TestLongOutageStopsTheClockOfARecoverer(t *testing.T) {
	for _, d := range durabilities {
		rt, ann, _ := timedRoom(t, d, func() rooms.Handler { return new(tickingRecoverer) })
		ann.Input("arm")
		rt.CrashFor(2*time.Minute, func() {
			rt.Advance(20 * time.Second)
			ann.Input("press")
		})
		got, down := roomtest.State[laps](rt).All, rt.Handler().(*tickingRecoverer).down
		if got[1].What != "press" || down != 2*time.Minute {
			t.Errorf("journaled %v: down for %v with %v, want no timer before the input", d.Journaled(), down, got)
		}
	}
}

func TestOutageKeepsALeadInAQuiz(t *testing.T) {
	for _, d := range durabilities {
		rt, ann, bob := timedRoom(t, d, func() rooms.Handler { return new(recoveringStopwatch) })
		asked := rt.Now().UnixMilli()
		rt.CrashFor(10*time.Second, func() {
			rt.Advance(time.Second)
			bob.Input("first")
			rt.Advance(4 * time.Second)
			ann.Input("second")
		})
		bob.Input("third")
		rt.Crash() // a journal must replay the times
		var got []string
		for _, l := range roomtest.State[laps](rt).All {
			got = append(got, fmt.Sprint(l.What, ":", l.Sent-asked))
		}
		if want := []string{"first:1000", "second:5000", "third:10000"}; !slices.Equal(got, want) {
			t.Errorf("journaled %v: %v, want %v", d.Journaled(), got, want)
		}
	}
}

// broadcaster sends a large world on each tick.
type broadcaster struct{ stopwatch }

func (b *broadcaster) Tick(r rooms.Room, _ time.Duration) {
	b.state.Ticks++
	r.All().Latest(1, fmt.Appendf(nil, "%20000d", b.state.Ticks))
	r.All().Ephemeral(make([]byte, 20_000))
}

func TestMissedTicksSendOnlyTheNewestWorld(t *testing.T) {
	rt, ann, _ := timedRoom(t, rooms.Checkpoint(time.Second), func() rooms.Handler { return new(broadcaster) })
	rt.Advance(2 * time.Second)
	rt.Crash()
	got := ann.Messages()
	if len(got) > 4 || got[len(got)-1].String() != fmt.Sprintf("%20000d", roomtest.State[laps](rt).Ticks) {
		t.Errorf("%d messages, want a few that end with the last world", len(got))
	}
}
