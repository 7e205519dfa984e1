package roomtest_test

import (
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

// mill sends its flour in each tick.
type mill struct {
	rooms.Base
	state struct {
		Ran   time.Duration
		Rung  bool
		Belts rooms.Near[int, belt]
	}
}

type (
	Flour struct{}
	belt  struct{ X float64 }
)

func (b belt) At() (x, y float64) { return b.X, 0 }

func (m *mill) State() any                         { return &m.state }
func (m *mill) Shared() rooms.View                 { return &m.state }
func (m *mill) Eye(rooms.Member) (_, _, _ float64) { return 0, 0, 1e6 }
func (m *mill) Timer(rooms.Room, string)           { m.state.Rung = true }

func (m *mill) Tick(r rooms.Room, dt time.Duration) {
	m.state.Ran += dt
	if err := rooms.Send(r, "bakery/main", Flour{}); err != nil {
		panic(err)
	}
}

func (m *mill) build(r rooms.Room, _ rooms.Member, n int) error {
	m.state.Belts = rooms.Near[int, belt]{}
	for i := range n {
		m.state.Belts[i] = belt{float64(i)}
	}
	return rooms.SetAlarm(r, "bell", r.Now().Add(20*time.Second))
}

func millKind(emptyAfter time.Duration) rooms.Kind {
	return rooms.Kind{Name: "mill", New: func() rooms.Handler { return new(mill) }, EmptyAfter: emptyAfter, Routes: []rooms.Route{rooms.OnJoin((*mill).build)}}
}

func millWorld(t *testing.T, emptyAfter, latency time.Duration) (*roomtest.World, *mill) {
	w := roomtest.NewWorld(t, millKind(emptyAfter), rooms.Kind{
		Name: "bakery", Names: []string{"main"}, New: func() rooms.Handler { return rooms.Base{} },
		Routes: []rooms.Route{rooms.OnMessage(func(rooms.Base, rooms.Room, string, Flour) (any, error) { return nil, nil })},
	})
	w.SetLatency(latency)
	w.Join("mill/a", "ann", nil).Leave()
	return w, w.Room("mill/a").Handler().(*mill)
}

func TestEmptySenderUnloadsOnTime(t *testing.T) {
	w, m := millWorld(t, 3*time.Second, 200*time.Millisecond)
	if w.Advance(10 * time.Second); w.Room("mill/a").Loaded() || m.state.Ran > 3100*time.Millisecond {
		t.Errorf("the room has run for %v, and is loaded: %t", m.state.Ran, w.Room("mill/a").Loaded())
	}
}

func TestRestingRoomWakesWithoutTheLostTime(t *testing.T) {
	w, m := millWorld(t, time.Second, time.Minute)
	if w.Advance(21 * time.Second); !m.state.Rung || !w.Room("mill/a").Loaded() {
		t.Errorf("a room that waits for its messages has missed its alarm")
	}
	w.Advance(9 * time.Second)
	w.Join("mill/a", "ann", nil)
	if w.Advance(time.Second); m.state.Ran.Round(time.Second) != 2*time.Second {
		t.Errorf("the room has run for %v, want a second before its rest and one after it", m.state.Ran)
	}
}

func TestLastingRoomRunsWithoutPlayers(t *testing.T) {
	w, m := millWorld(t, rooms.ForEver, 0)
	if w.Advance(2 * time.Minute); m.state.Ran.Round(time.Second) != 2*time.Minute {
		t.Errorf("the room has run for %v", m.state.Ran)
	}
	w.Crash()
	if w.Advance(time.Minute); !w.Room("mill/a").Loaded() {
		t.Error("the room has stopped after a crash")
	}
}

func TestNearIsWholeOrFailsTheTest(t *testing.T) {
	var seen mill
	if roomtest.New(t, millKind(0)).Join("ann", 20_000).Sees(&seen.state); len(seen.state.Belts) != 20_000 {
		t.Errorf("a player sees %d belts", len(seen.state.Belts))
	}
	wantReport(t, "Belts has too much within reach", func(t roomtest.T) { roomtest.New(t, millKind(0)).Join("ann", 20_001) })
}
