package roomtest_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

type (
	Bid struct {
		Lot  rooms.ResponseID
		Gold int
		Note string
	}
	Sell    struct{}
	Invoice struct{}
	Watch   struct{}
)

// auction is a correct game, unless it has a bug.
type auction struct {
	rooms.Base
	bug     string        `cbor:"-"`
	release chan struct{} `cbor:"-"`
	state   struct {
		Gold    map[rooms.MemberID]int
		Lots    map[rooms.ResponseID]int
		Notes   []string
		Sold    int
		Average float64
		Hidden  forgetful
		Watcher rooms.ResponseID
		Paused  bool
	}
}

func (g *auction) State() any { return &g.state }

// forgetful has a marshaler that drops its value.
type forgetful int

func (forgetful) MarshalBinary() ([]byte, error) { return []byte{0}, nil }
func (*forgetful) UnmarshalBinary([]byte) error  { return nil }

func (g *auction) Join(_ rooms.Room, m rooms.Member, _ []byte) error {
	g.state.Gold[m.ID()] = 10
	return nil
}

func (g *auction) Leave(r rooms.Room, m rooms.Member, _ rooms.Reason) {
	if delete(g.state.Gold, m.ID()); g.bug == "stuck" {
		r.StopTimer("resume")
	}
}

func (g *auction) Start(r rooms.Room, s rooms.Start) {
	if s.Why == rooms.Created {
		r.SetTimer("pause", 20*time.Second)
	} else if g.bug == "reset" && s.Why != rooms.Replayed {
		clear(g.state.Lots)
		g.state.Sold = 0
	}
}

func (g *auction) Timer(r rooms.Room, name string) {
	if g.state.Paused = name == "pause"; g.state.Paused {
		r.SetTimer("resume", 100*time.Millisecond)
	}
}

// watch responds when the next player watches, which may be never.
func (g *auction) watch(r rooms.Room, _ rooms.Member, _ Watch) (any, error) {
	if g.bug != "forgets" {
		_ = rooms.Respond(r, g.state.Watcher, nil, nil) // nobody may be waiting
	}
	g.state.Watcher = rooms.Defer(r)
	return nil, nil
}

func (g *auction) sell(r rooms.Room, _ rooms.Member, _ Sell) error {
	s := &g.state
	switch s.Sold++; g.bug {
	case "lost":
		s.Hidden++
	case "outcome":
		return rooms.Send(r, "market/office", Invoice{})
	case "told":
		rooms.Tell(r, r.All(), Ratio{Kills: math.Inf(1)})
	case "hang":
		<-g.release
	}
	if len(s.Lots) < 4 {
		s.Lots[rooms.ResponseID(fmt.Sprint("lot-", s.Sold))] = 0
	}
	return rooms.RunTask(r, "webhook", nil)
}

func (g *auction) bid(_ rooms.Room, m rooms.Member, b Bid) (any, error) {
	s := &g.state
	if _, open := s.Lots[b.Lot]; !open || b.Gold > s.Gold[m.ID()] || b.Gold < 0 && g.bug != "negative" {
		return nil, rooms.Refuse("no")
	}
	s.Gold[m.ID()] -= b.Gold
	if s.Notes = append(s.Notes, b.Note); len(s.Notes) > 10 && g.bug != "growth" {
		s.Notes = s.Notes[1:]
	}
	switch g.bug {
	case "growth":
		s.Notes[len(s.Notes)-1] += strings.Repeat("receipt ", 16)
	case "panic":
		s.Sold /= b.Gold
	case "cut":
		s.Notes[len(s.Notes)-1] = b.Note[:min(len(b.Note), 20)] + "..."
	case "nan":
		s.Average = float64(b.Gold) / float64(b.Gold)
	}
	return nil, nil
}

func marketWith(t *testing.T, bug string) roomtest.Game {
	release := make(chan struct{})
	t.Cleanup(func() { close(release) })
	k := rooms.Kind{
		Name: "market", Durability: rooms.Journal(),
		Routes: []rooms.Route{rooms.OnInput((*auction).sell), rooms.OnRequest((*auction).bid), rooms.OnRequest((*auction).watch), rooms.OnJoin((*auction).Join)},
		New: func() rooms.Handler {
			g := &auction{bug: bug, release: release}
			g.state.Gold, g.state.Lots = map[rooms.MemberID]int{}, map[rooms.ResponseID]int{}
			return g
		},
		Tasks: map[string]rooms.TaskFunc{"webhook": func(context.Context, rooms.Task) ([]byte, error) { panic("a real service was called") }},
	}
	resumes := func(w *roomtest.World) error {
		if slices.ContainsFunc(w.Rooms("market"), func(rt *roomtest.Room) bool { return rt.Handler().(*auction).state.Paused }) {
			return errors.New("the market is paused")
		}
		return nil
	}
	return roomtest.Game{Kinds: []rooms.Kind{k}, Eventually: resumes, Always: func(w *roomtest.World) error {
		for _, rt := range w.Rooms("market") {
			for _, gold := range rt.Handler().(*auction).state.Gold {
				if gold > 10 {
					return errors.New("a bid has made a player richer")
				}
			}
		}
		return nil
	}}
}

// fuzzed is a test that records its failure.
type fuzzed struct {
	*testing.T
	failure string
}

func (f *fuzzed) Fatalf(format string, args ...any) {
	f.failure = fmt.Sprintf(format, args...)
	panic(f)
}

func fuzz(t *testing.T, g roomtest.Game) (failure string) {
	f := &fuzzed{T: t}
	defer func() {
		if v := recover(); v != nil && v != any(f) {
			panic(v)
		}
		failure = f.failure
	}()
	roomtest.Fuzz(f, g)
	return ""
}

func TestFuzzFindsBugs(t *testing.T) {
	bugs := map[string]string{
		"panic": "divide by zero", "nan": "State.Average of market/1 is NaN", "lost": "loses State.Hidden",
		"negative": "Always: a bid has made", "growth": "grows without a limit", "outcome": "does not handle an outcome",
		"told": "unsupported value", "cut": "is cut inside a character", "forgets": "never responds to a request",
		"reset": "resets State.Sold", "stuck": "Eventually, after 10s: the market is paused",
	}
	if !testing.Short() {
		bugs["hang"] = "does not return"
	}
	for bug, want := range bugs {
		t.Run(bug, func(t *testing.T) {
			t.Chdir(t.TempDir())
			if got := fuzz(t, marketWith(t, bug)); !strings.Contains(got, want) {
				t.Fatalf("got %q, want %q", got, want)
			}
			files, _ := filepath.Glob("testdata/limpet-fuzz/*/*.txt")
			if len(files) != 1 {
				t.Fatalf("the saved scripts are %v", files)
			}
			if bug == "hang" {
				return
			}
			if script, _ := os.ReadFile(files[0]); strings.Count(string(script), "\n") > 5 {
				t.Errorf("the script is not the shortest:\n%.2000s", script)
			}
			if got := fuzz(t, marketWith(t, bug)); !strings.Contains(got, "the script "+files[0]+" fails") {
				t.Errorf("the saved script does not fail: %s", got)
			}
		})
	}
}

func TestFuzzPassesACorrectGame(t *testing.T) {
	g := marketWith(t, "")
	const defers = "ann join market\nfailover market#1\nann request market {\"type\":\"Watch\"}"
	wantFinding(t, fuzzAfter(t, defers, g), "")
}

func TestFuzzReadsScriptsAsEditorsSaveThem(t *testing.T) {
	t.Chdir(t.TempDir())
	dir := filepath.Join("testdata", "limpet-fuzz", t.Name())
	for script, want := range map[string]string{
		"\ufeff# mine\r\nann join market\r\n\r\n  ann input market {\"type\":\"Sell\"}\r\nrestart market#1": "loses State.Hidden",
		"ann join market\nwait 3": "a.txt:2: time: missing unit",
		"ann joins market":        "a.txt:1: want a step",
	} {
		if err := errors.Join(os.MkdirAll(dir, 0o755), os.WriteFile(filepath.Join(dir, "a.txt"), []byte(script), 0o644)); err != nil {
			t.Fatal(err)
		}
		if got := fuzz(t, marketWith(t, "lost")); !strings.Contains(got, want) || !strings.Contains(got, "a.txt") {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// A step for a bot's player must reach that player, and not surprise the bot.
func TestFuzzStepsTakeOverFromBots(t *testing.T) {
	t.Chdir(t.TempDir())
	dir := filepath.Join("testdata", "limpet-fuzz", t.Name())
	script := "ann bot market\nann drop market\nwait 40s"
	if err := errors.Join(os.MkdirAll(dir, 0o755), os.WriteFile(filepath.Join(dir, "a.txt"), []byte(script), 0o644)); err != nil {
		t.Fatal(err)
	}
	g := marketWith(t, "")
	g.Bots = map[string]func(*roomtest.Player){"market": func(me *roomtest.Player) {
		for {
			me.Sleep(time.Second)
			_, _ = me.Request(Bid{}) // fails the test if the player is disconnected
		}
	}}
	g.Always = func(w *roomtest.World) error {
		if len(w.Rooms("market")[0].Players()) == 0 {
			return fmt.Errorf("ann has gone after %d s", w.Now().Second())
		}
		return nil
	}
	if got := fuzz(t, g); !strings.Contains(got, "ann has gone after 30 s") {
		t.Errorf("got %q", got)
	}
}

// turnstile panics if two of a script's users join at the same time.
type turnstile struct {
	rooms.Base
	last time.Time
}

func (s *turnstile) State() any { return &s.last }

func (s *turnstile) Join(r rooms.Room, m rooms.Member, _ []byte) error {
	if m.User() == "ann" || m.User() == "bob" {
		if r.Now().Equal(s.last) {
			panic("two steps have the same time")
		}
		s.last = r.Now()
	}
	return nil
}

func TestFuzzStepsTakeTime(t *testing.T) {
	t.Chdir(t.TempDir()) // for a failing script
	kind := rooms.Kind{Name: "turnstile", New: func() rooms.Handler { return new(turnstile) }, Routes: []rooms.Route{rooms.OnJoin((*turnstile).Join)}, Durability: rooms.Journal()}
	roomtest.Fuzz(t, roomtest.Game{Kinds: []rooms.Kind{kind}})
}
