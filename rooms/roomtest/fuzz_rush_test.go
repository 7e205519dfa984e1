package roomtest_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

// seating runs a function for each join.
type seating struct {
	rooms.Base
	joined func(rooms.Room, rooms.Member) error `cbor:"-"`
}

func (s *seating) Join(r rooms.Room, m rooms.Member, _ []byte) error { return s.joined(r, m) }

func seatingKind(seats int, joined func(rooms.Room, rooms.Member) error) rooms.Kind {
	return rooms.Kind{Name: "table", MaxMembers: seats, New: func() rooms.Handler { return &seating{joined: joined} }, Routes: []rooms.Route{rooms.OnJoin((*seating).Join)}}
}

func TestFuzzTakesTheLastSeat(t *testing.T) {
	most := 0
	kind := seatingKind(300, func(r rooms.Room, _ rooms.Member) error {
		most = max(most, r.Len())
		return nil
	})
	wantFinding(t, fuzzAfter(t, "", roomtest.Game{Kinds: []rooms.Kind{kind}}), "")
	if most != kind.MaxMembers {
		t.Errorf("%d of %d seats were taken", most, kind.MaxMembers)
	}
}

// usher transfers whoever asks to a table.
type usher struct{ rooms.Base }

func (*usher) Input(r rooms.Room, m rooms.Member, data []byte) error {
	if string(data) == "sit" {
		_ = rooms.Transfer(r, rooms.To{Kind: "table", Find: true}, m) // the player may be on the way
	}
	return nil
}

func TestFuzzFillsARoomBehindATransfer(t *testing.T) {
	table := seatingKind(8, func(r rooms.Room, m rooms.Member) error {
		if rooms.LedFrom(m) == "" {
			return rooms.Refuse("ask the usher")
		}
		var names []string
		for m := range r.Members {
			names = append(names, fmt.Sprintf("%.9s", m.User()))
		}
		r.SetLabels(map[string]string{"players": strings.Join(names, ",")})
		return nil
	})
	profile := rooms.Kind{Name: "profile", PerUser: true, New: func() rooms.Handler { return new(usher) }, Routes: []rooms.Route{rooms.OnInput((*usher).Input)}}
	g := roomtest.Game{Kinds: []rooms.Kind{profile, table}, Join: []string{"profile"}, Words: []string{"sit"}}
	wantFinding(t, fuzzAfter(t, "", g), "labels were cut")
	wantFinding(t, record(t, func(t roomtest.T) { roomtest.Fuzz(t, g) }), ".txt fails")
}

type (
	Volley struct{}
	Unbar  struct{ Password string }
)

// archery has a large map. Its match needs 30 players, and its arrows fly for five ticks.
type archery struct {
	rooms.Base
	careless bool `cbor:"-"`
	state    struct {
		Map    string
		Begun  bool
		Arrows [5][]rooms.MemberID // by age
	}
}

func (g *archery) State() any               { return &g.state }
func (g *archery) Timer(rooms.Room, string) { g.state.Begun = true }

func (g *archery) Join(r rooms.Room, _ rooms.Member, _ []byte) error {
	if r.Len() == 30 {
		r.SetTimer("begin", 3*time.Second)
	}
	return nil
}

func (g *archery) volley(_ rooms.Room, m rooms.Member, _ Volley) error {
	if s := &g.state; s.Begun && !slices.Contains(s.Arrows[0], m.ID()) {
		s.Arrows[0] = append(s.Arrows[0], m.ID())
	}
	return nil
}

func (*archery) unbar(rooms.Room, rooms.Member, Unbar) error { return rooms.Refuse("wrong") }

func (g *archery) Tick(r rooms.Room, _ time.Duration) {
	arrows := g.state.Arrows[:]
	for _, id := range arrows[len(arrows)-1] {
		if g.careless && r.Member(id) == nil {
			panic("the archer has left")
		}
	}
	copy(arrows[1:], arrows)
	arrows[0] = nil
}

func TestFuzzOnALargeMap(t *testing.T) {
	game := func(careless bool) roomtest.Game {
		return roomtest.Game{Kinds: []rooms.Kind{rooms.Kind{
			Name: "archery", MaxMembers: 30, TickRate: 20,
			Routes: []rooms.Route{rooms.OnInput((*archery).volley), rooms.OnInput((*archery).unbar), rooms.OnJoin((*archery).Join)},
			New: func() rooms.Handler {
				g := &archery{careless: careless}
				g.state.Map = strings.Repeat("#", 100_000)
				return g
			},
		}}}
	}
	wantFinding(t, fuzzAfter(t, "", game(true)), "the archer has left")
	got := fuzzAfter(t, "", game(false))
	wantFinding(t, got, "")
	if !strings.Contains(got.log, "unreached archery Unbar") || !strings.Contains(got.log, "lacked the time") {
		t.Errorf("the log does not name the unreached route:\n%s", got.log)
	}
}
