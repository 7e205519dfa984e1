package roomtest_test

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/leaderboard"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

// derby is a match of two halves, at whose end it panics.
type derby struct {
	rooms.Base
	half   time.Duration `cbor:"-"`
	warmUp time.Duration `cbor:"-"` // if not 0, it has this and one half, under one timer's name
	byTick bool          `cbor:"-"` // it sets no timer
	rounds int           `cbor:"-"` // if not 0, it has these instead of halves, and panics on an input after them
	state  struct {
		Ends   time.Time
		Played int
	}
}

var derbyRoutes = []rooms.Route{rooms.OnJoin((*derby).Join), rooms.OnInput((*derby).Input)}

func (d *derby) State() any { return &d.state }

func (d *derby) Join(r rooms.Room, _ rooms.Member, _ []byte) error {
	if r.Len() == 2 && d.state.Ends.IsZero() {
		d.state.Ends = r.Now().Add(2 * d.half)
		if !d.byTick {
			r.SetTimer("half-time", cmp.Or(d.warmUp, d.half))
		}
	}
	return nil
}

func (d *derby) Tick(r rooms.Room, _ time.Duration) {
	if d.byTick && !d.state.Ends.IsZero() && r.Now().After(d.state.Ends) {
		d.Timer(r, "end")
	}
}

func (d *derby) Timer(r rooms.Room, name string) {
	switch d.state.Played++; {
	case d.rounds > 0:
		r.SetTimer(name, d.half)
	case d.warmUp > 0 && d.state.Played == 1:
		r.SetTimer(name, d.half)
	case d.warmUp == 0 && name == "half-time":
		r.SetTimer("end", d.half)
	case r.Len() > 0:
		panic("no reward")
	}
}

func (d *derby) Input(rooms.Room, rooms.Member, []byte) error {
	if d.rounds > 0 && d.state.Played >= d.rounds {
		panic("no reward")
	}
	return nil
}

func derbyGame(rate int, rules derby) roomtest.Game {
	return roomtest.Game{Kinds: []rooms.Kind{rooms.Kind{
		Name: "derby", TickRate: rate, MaxMembers: 8, Durability: everySecond, New: func() rooms.Handler { return new(rules) }, Routes: derbyRoutes,
	}}}
}

func TestFuzzReachesTheEndOfAMatch(t *testing.T) {
	for _, g := range []roomtest.Game{
		derbyGame(60, derby{half: 5 * time.Minute}),
		derbyGame(60, derby{warmUp: 20 * time.Second, half: 5 * time.Minute}),
		derbyGame(120, derby{half: 90 * time.Second, rounds: 5}),
		derbyGame(60, derby{half: 2 * time.Minute, byTick: true}),
	} {
		wantFinding(t, fuzzAfter(t, "", g), "no reward")
		wantFinding(t, record(t, func(t roomtest.T) { roomtest.Fuzz(t, g) }), ".txt fails")
	}
}

// logged is a test that keeps its log.
type logged struct {
	*testing.T
	strings.Builder
}

func (l *logged) Logf(format string, args ...any) { fmt.Fprintf(l, format, args...) }

func TestFuzzNamesTimersThatNeverFired(t *testing.T) {
	t.Chdir(t.TempDir())
	const finding = "unreached derby timer half-time"
	for _, c := range []struct {
		warmUp time.Duration
		ignore map[string]string
	}{{}, {warmUp: 20 * time.Second}, {ignore: map[string]string{finding: "another test has it"}}} {
		log, g := &logged{T: t}, derbyGame(60, derby{warmUp: c.warmUp, half: 24 * time.Hour})
		g.Ignore = c.ignore
		if roomtest.Fuzz(log, g); strings.Contains(log.String(), finding) != (c.ignore == nil) {
			t.Errorf("with %+v, the log is: %s", c, log.String())
		}
	}
}

type winner struct{ rooms.Base }

func TestFuzzNamesNoTimersOfALibrary(t *testing.T) {
	t.Chdir(t.TempDir())
	log := &logged{T: t}
	wins := leaderboard.New(leaderboard.Config{Name: "wins", Shards: 2})
	win := func(_ *winner, r rooms.Room, m rooms.Member, _ Punch) error {
		return wins.Submit(r, leaderboard.Score{User: m.User(), Score: 1})
	}
	kind := rooms.Kind{Name: "ring", New: func() rooms.Handler { return new(winner) }, Routes: []rooms.Route{rooms.OnInput(win)}}
	roomtest.Fuzz(log, roomtest.Game{Kinds: append(wins.Kinds(), kind)})
	if strings.Contains(log.String(), "never fired") {
		t.Errorf("the log is: %s", log.String())
	}
}
