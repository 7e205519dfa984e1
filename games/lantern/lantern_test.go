package lantern

import (
	"math"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms/roomtest"
)

func beachOf(rt *roomtest.Room) *Beach { return &rt.Handler().(*game).beach }

func TestCrabsAreFound(t *testing.T) {
	rt := roomtest.New(t, Kind())
	ann := rt.Join("", "Ann")
	b := beachOf(rt)
	p, c := b.Players[ann.ID()], b.Crabs[7]
	clear(b.Crabs)
	b.Crabs[7] = c
	p.X, p.Y, c.X, c.Y = 2000, 2000, 2100, 2000
	ann.Input(Way{X: 9}) // as fast as 1
	rt.Advance(time.Second)
	if p.X != 2000+20*walk || p.Y != 2000 {
		t.Errorf("walked to %.0f, %.0f", p.X, p.Y)
	}
	if p.Found != 1 || math.Hypot(c.X-p.X, c.Y-p.Y) < 2*reach {
		t.Errorf("%d found, the crab is at %.0f, %.0f", p.Found, c.X, c.Y)
	}
}

func TestTheDarkShowsNothing(t *testing.T) {
	rt := roomtest.New(t, Kind())
	ann, bob := rt.Join("", "Ann"), rt.Join("", "Bob")
	b := beachOf(rt)
	b.Players[ann.ID()].Place, b.Players[bob.ID()].Place = Place{1000, 1000}, Place{1000 + light + 50, 1000}
	rt.Advance(time.Second)
	var seen Beach
	ann.Sees(&seen)
	if len(seen.Players) != 1 || seen.Players[ann.ID()].Name != "Ann" {
		t.Errorf("Ann sees %d players", len(seen.Players))
	}
	if len(seen.Crabs) == 0 || len(seen.Crabs) > crabs/10 {
		t.Errorf("Ann sees %d crabs", len(seen.Crabs))
	}
	for id, c := range seen.Crabs {
		if math.Hypot(c.X-1000, c.Y-1000) > light*1.1+1 {
			t.Errorf("Ann sees crab %d at %.0f, %.0f", id, c.X, c.Y)
		}
	}
	bob.Input(Way{X: -1})
	rt.Advance(time.Second)
	if ann.Sees(&seen); seen.Players[bob.ID()] == nil {
		t.Error("Ann does not see Bob come")
	}
}

func TestWhoIsAwayStandsStill(t *testing.T) {
	rt := roomtest.New(t, Kind())
	ann := rt.Join("", "Ann")
	ann.Input(Way{Y: 1})
	ann.Drop()
	was := beachOf(rt).Players[ann.ID()].Place
	rt.Advance(time.Second)
	if is := beachOf(rt).Players[ann.ID()].Place; is != was {
		t.Errorf("went from %v to %v", was, is)
	}
}

func TestBadInputMovesNobodyAway(t *testing.T) {
	rt := roomtest.New(t, Kind())
	ann := rt.Join("", "Ann")
	for _, in := range []string{"", "{", `{"x":"far"}`, `{"x":1e308,"y":-1e308}`} {
		ann.Input(in)
		rt.Advance(time.Second)
	}
	if p := beachOf(rt).Players[ann.ID()]; !(p.X >= 0 && p.X <= size && p.Y >= 0 && p.Y <= size) {
		t.Errorf("Ann is at %v", p.Place)
	}
	if bob := rt.Join("", "abcdefghijklmnopq"); len(beachOf(rt).Players[bob.ID()].Name) != maxName {
		t.Error("a long name was not cut")
	}
}

func TestBeachSurvivesACrash(t *testing.T) {
	rt := roomtest.New(t, Kind())
	ann := rt.Join("", "Ann")
	rt.Advance(time.Second)
	rt.Checkpoint()
	was := beachOf(rt).Players[ann.ID()].Place
	rt.Crash()
	if b := beachOf(rt); len(b.Crabs) != crabs || b.Players[ann.ID()].Place != was {
		t.Errorf("%d crabs, Ann at %v, was at %v", len(b.Crabs), b.Players[ann.ID()].Place, was)
	}
}
