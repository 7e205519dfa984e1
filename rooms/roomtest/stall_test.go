package roomtest_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

// diary is a room that keeps what happened.
type diary struct{ state struct{ Pages []string } }

var diaryRoutes = []rooms.Route{rooms.OnJoin((*diary).Join), rooms.OnInput((*diary).Input)}

func diaryKind(d rooms.Durability) rooms.Kind {
	return rooms.Kind{Name: "diary", TickRate: 10, Durability: d, New: func() rooms.Handler { return &diary{} }, Routes: diaryRoutes}
}

func (d *diary) State() any { return &d.state }
func (d *diary) note(format string, args ...any) {
	d.state.Pages = append(d.state.Pages, fmt.Sprintf(format, args...))
}

func (d *diary) Join(r rooms.Room, m rooms.Member, data []byte) error {
	d.note("join %s", m.User())
	return nil
}

func (d *diary) Leave(r rooms.Room, m rooms.Member, why rooms.Reason) { d.note("leave %s", m.User()) }
func (d *diary) Input(r rooms.Room, m rooms.Member, data []byte) error {
	d.note("%s", data)
	return nil
}

func (d *diary) Tick(r rooms.Room, dt time.Duration) {
	if dt > 100*time.Millisecond {
		d.note("tick of %s", dt)
	}
}

func TestRoomGoesOnWithoutTheInputThatHangs(t *testing.T) {
	for name, durability := range map[string]rooms.Durability{"checkpoints": rooms.Checkpoint(time.Second), "journal": rooms.Journal()} {
		t.Run(name, func(t *testing.T) {
			rt := roomtest.New(t, diaryKind(durability))
			ann := rt.Join("ann", nil)
			ann.Input("one")
			began := rt.Now()
			rt.Stall(time.Minute)
			ann.Input("two")
			ann.Input("three")
			if took := rt.Now().Sub(began); took != time.Second {
				t.Errorf("the host gave up after %s", took)
			}
			rt.Crash() // it stays left out
			rt.Advance(time.Second)
			pages := rt.Handler().(*diary).state.Pages
			if got := fmt.Sprint(pages[:3]); got != "[join ann one three]" || len(pages) > 4 { // and perhaps a late tick
				t.Errorf("the room has %s", pages)
			}
			rt.Stall(time.Second)
			if _, err := rt.TryJoin("bob", nil); err == nil || rt.Len() != 1 {
				t.Errorf("bob, on whose join the code hangs, gets %v", err)
			}
		})
	}
	t.Run("none", func(t *testing.T) {
		rt := roomtest.New(t, diaryKind(rooms.None()))
		ann := rt.Join("ann", nil)
		rt.Stall(time.Second)
		ann.Input("one")
		if code, _ := ann.Ended(); code != "ended" || rt.Len() != 0 {
			t.Errorf("ann's membership: %q, %d members", code, rt.Len())
		}
	})
}

func TestTicksAreLateAfterASlowCall(t *testing.T) {
	rt := roomtest.New(t, diaryKind(rooms.Checkpoint(time.Second)))
	ann := rt.Join("ann", nil)
	rt.Advance(time.Second)
	rt.Stall(900 * time.Millisecond)
	ann.Input("slow")
	rt.Advance(time.Second)
	if got := fmt.Sprint(rt.Handler().(*diary).state.Pages); got != "[join ann slow tick of 500ms]" {
		t.Errorf("the room has %s", got)
	}
}

// found is a room that players find.
type found struct {
	diary
	name   string            `cbor:"-"`
	labels map[string]string `cbor:"-"`
}

func (f *found) Start(r rooms.Room, why rooms.Start) { f.name, f.labels = r.Name(), r.Labels() }
func (f *found) Input(r rooms.Room, m rooms.Member, data []byte) error {
	r.SetLocked(string(data) == "lock")
	r.SetPrivate(string(data) == "hide")
	return nil
}

func TestNameAndLabels(t *testing.T) {
	kind := diaryKind(rooms.None())
	kind.New = func() rooms.Handler { return &found{} }
	kind.Routes = []rooms.Route{rooms.OnJoin((*found).Join), rooms.OnInput((*found).Input)}
	rt := roomtest.NewWith(t, kind, "reef-7", map[string]string{"pool": "gold", "map": "reef"})
	if f := rt.Handler().(*found); f.name != "reef-7" || f.labels["map"] != "reef" || rt.Labels()["pool"] != "gold" {
		t.Errorf("the room is %q with %v", f.name, f.labels)
	}
	ann := rt.Join("ann", nil)
	for input, want := range map[string][3]bool{"lock": {true, false, false}, "hide": {false, true, false}, "": {false, false, true}} {
		ann.Input(input)
		if got := [3]bool{rt.Locked(), rt.Private(), rt.Open()}; got != want {
			t.Errorf("after %q the room is locked, private, open: %v", input, got)
		}
	}
}
