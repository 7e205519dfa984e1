package roomtest_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

// cards is a kind whose players draw cards, and play them to a pile that all see.
type cards struct {
	state cardState
	look  func(*cards) `cbor:"-"` // what Shared does beside looking
}

var cardsRoutes = []rooms.Route{rooms.OnJoin((*cards).Join), rooms.OnInput((*cards).Input)}

type cardState struct {
	Table cardTable
	Deck  []string // what nobody sees
}

type cardTable struct {
	Pile []string
	Hand rooms.Own[[]string]
}

func cardKind(look func(*cards)) rooms.Kind {
	return rooms.Kind{Name: "cards", New: func() rooms.Handler {
		g := &cards{look: look}
		g.state.Table.Hand = rooms.Own[[]string]{}
		g.state.Deck = []string{"2s", "7h", "Qc", "3d", "Ks", "9c"}
		return g
	}, Routes: cardsRoutes, Grace: 10 * time.Second}
}

func (g *cards) State() any { return &g.state }

func (g *cards) Shared() rooms.View {
	if g.look != nil {
		g.look(g)
	}
	return &g.state.Table
}

func (g *cards) Join(_ rooms.Room, m rooms.Member, _ []byte) error {
	g.state.Table.Hand[m.ID()] = slices.Clone(g.state.Deck[:2])
	g.state.Deck = g.state.Deck[2:]
	return nil
}

func (g *cards) Input(_ rooms.Room, m rooms.Member, data []byte) error {
	t := &g.state.Table
	if i := slices.Index(t.Hand[m.ID()], string(data)); i >= 0 {
		t.Hand[m.ID()] = slices.Delete(t.Hand[m.ID()], i, i+1)
		t.Pile = append(t.Pile, string(data))
	}
	return nil
}

func (g *cards) Leave(_ rooms.Room, m rooms.Member, _ rooms.Reason) {
	delete(g.state.Table.Hand, m.ID())
}

func sees(p *roomtest.Player) string {
	var t cardTable
	p.Sees(&t)
	return fmt.Sprint(t.Pile, t.Hand)
}

func wantSees(t *testing.T, p *roomtest.Player, want string) {
	t.Helper()
	if got := sees(p); got != want {
		t.Errorf("player %d sees %s, want %s", p.ID(), got, want)
	}
}

func TestPlayersSeeTheirPartOfTheState(t *testing.T) {
	rt := roomtest.New(t, cardKind(nil))
	ann, bob := rt.Join("ann", nil), rt.Join("bob", nil)
	ann.Input("7h")
	wantSees(t, ann, "[7h] map[1:[2s]]")
	wantSees(t, bob, "[7h] map[2:[Qc 3d]]")

	bob.Drop()
	ann.Input("2s")
	wantSees(t, bob, "[7h] map[2:[Qc 3d]]") // what it saw last
	bob.BackAfter(time.Second)
	wantSees(t, bob, "[7h 2s] map[2:[Qc 3d]]")

	rt.Checkpoint()
	bob.Input("Qc")
	for _, happen := range []func(){rt.Crash, rt.Restart} {
		happen()
		wantSees(t, bob, "[7h 2s Qc] map[2:[3d]]")
		wantSees(t, ann, "[7h 2s Qc] map[1:[]]")
	}
	wantSees(t, rt.Join("cyd", nil), "[7h 2s Qc] map[3:[Ks 9c]]")
}

func TestSeesSaysWhatIsWrong(t *testing.T) {
	for _, c := range []struct {
		kind rooms.Kind
		to   any
		says string
	}{
		{tallyKind(), &cardTable{}, "kind tally shares no state"},
		{cardKind(nil), cardTable{}, "want a pointer to a struct"},
		{cardKind(nil), &struct{ Pile int }{}, "Pile has type int, which does not match the room's state"},
		{cardKind(nil), &struct{ Hand []string }{}, "Hand is an Own or a Near in only one"},
		{cardKind(nil), &struct{ Pile rooms.Own[[]string] }{}, "Pile is an Own or a Near in only one"},
	} {
		wantReport(t, c.says, func(t roomtest.T) { roomtest.New(t, c.kind).Join("ann", nil).Sees(c.to) })
	}
}

// Nothing that Shared, Eye and At do beside looking would be the same in a replay, or after a restore.
func TestShownStateIsJudged(t *testing.T) {
	for _, c := range []struct {
		name, says string
		kind       rooms.Kind
	}{
		{"changes the state", "the handler changes State.Deck[0] in Shared, Eye or At, which must be read-only", cardKind(func(g *cards) { g.state.Deck[0] += "!" })},
		{"panics", "state sync failed: Shared panicked: boom", cardKind(func(g *cards) {
			if len(g.state.Table.Hand) > 0 { // a new handler is asked for its type
				panic("boom")
			}
		})},
		{"draws", "the handler uses Rand in Shared, Eye or At", showKind(func() any { return &struct{ N int }{} }, func(r rooms.Room) { r.Rand().IntN(6) })},
		{"number too high", "N has an integer beyond 2^53", showKind(func() any { return &struct{ N uint64 }{1 << 60} }, nil)},
	} {
		t.Run(c.name, func(t *testing.T) {
			wantReport(t, c.says, func(t roomtest.T) {
				rt := roomtest.New(t, c.kind)
				rt.Join("ann", nil)
				rt.Join("bob", nil)
			})
		})
	}
}

// show is a handler whose state is what it shows.
type show struct {
	view any
	room rooms.Room       `cbor:"-"`
	look func(rooms.Room) `cbor:"-"`
}

var showRoutes = []rooms.Route{rooms.OnJoin((*show).Join), rooms.OnInput((*show).Input)}

func showKind(view func() any, look func(rooms.Room)) rooms.Kind {
	return rooms.Kind{Name: "show", New: func() rooms.Handler { return &show{view: view(), look: look} }, Routes: showRoutes}
}

func (s *show) Start(r rooms.Room, _ rooms.Start)            { s.room = r }
func (s *show) State() any                                   { return s.view }
func (s *show) Join(rooms.Room, rooms.Member, []byte) error  { return nil }
func (s *show) Input(rooms.Room, rooms.Member, []byte) error { return nil }
func (s *show) Leave(rooms.Room, rooms.Member, rooms.Reason) {}
func (s *show) Shared() rooms.View {
	if s.look != nil && s.room != nil {
		s.look(s.room)
	}
	return s.view
}

// lounge is a room that shows who is there.
type lounge struct {
	state struct{ Seats map[rooms.MemberID]*chair }
}

var loungeRoutes = []rooms.Route{rooms.OnJoin((*lounge).Join), rooms.OnInput((*lounge).Input)}

type chair struct{ Here rooms.Connected }

func (l *lounge) State() any         { return &l.state }
func (l *lounge) Shared() rooms.View { return &l.state }
func (l *lounge) Join(_ rooms.Room, m rooms.Member, _ []byte) error {
	l.state.Seats[m.ID()] = &chair{}
	return nil
}
func (l *lounge) Input(rooms.Room, rooms.Member, []byte) error       { return nil }
func (l *lounge) Leave(_ rooms.Room, m rooms.Member, _ rooms.Reason) { delete(l.state.Seats, m.ID()) }

func TestPlayersSeeWhoIsConnected(t *testing.T) {
	for _, d := range []rooms.Durability{rooms.Checkpoint(time.Second), rooms.Journal()} {
		rt := roomtest.New(t, rooms.Kind{Name: "lounge", Durability: d, Grace: 10 * time.Second, New: func() rooms.Handler {
			l := &lounge{}
			l.state.Seats = map[rooms.MemberID]*chair{}
			return l
		}, Routes: loungeRoutes})
		ann, bob := rt.Join("ann", nil), rt.Join("bob", nil)
		want := func(when, want string) {
			t.Helper()
			rt.Advance(time.Second)
			var seen struct{ Seats map[rooms.MemberID]chair }
			if ann.Sees(&seen); fmt.Sprint(seen.Seats) != want {
				t.Errorf("%s ann sees %v, want %s", when, seen.Seats, want)
			}
		}
		want("at first", "map[1:{true} 2:{true}]")
		rt.Checkpoint()
		bob.Drop()
		want("without bob", "map[1:{true} 2:{false}]")
		rt.Crash()
		want("after a crash", "map[1:{true} 2:{false}]")
		bob.Back()
		want("with bob again", "map[1:{true} 2:{true}]")
		bob.Drop()
		rt.Advance(time.Minute)
		want("after the grace", "map[1:{true}]")
	}
}
