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

// calendar records a reset at every midnight. Its inputs run do.
type calendar struct {
	rooms.Base
	Resets []string
	do     func(rooms.Room) `cbor:"-"`
}

var calendarRoutes = []rooms.Route{rooms.OnJoin((*calendar).Join), rooms.OnInput((*calendar).Input)}

func (c *calendar) State() any { return c }
func (c *calendar) Input(r rooms.Room, _ rooms.Member, _ []byte) error {
	c.do(r)
	return nil
}

func (c *calendar) Join(r rooms.Room, _ rooms.Member, _ []byte) error {
	_ = c.schedule(r) // the test of errors has kinds for which it fails
	return nil
}

func (c *calendar) Timer(r rooms.Room, _ string) {
	c.Resets = append(c.Resets, r.Now().UTC().Format(time.Stamp))
	if err := c.schedule(r); err != nil {
		panic(err)
	}
}

func (*calendar) schedule(r rooms.Room) error {
	return rooms.SetAlarm(r, "reset", r.Now().Truncate(24*time.Hour).Add(24*time.Hour))
}

func TestAlarmLoadsRoom(t *testing.T) {
	for _, d := range []rooms.Durability{rooms.Checkpoint(time.Second), rooms.Journal()} {
		w := roomtest.NewWorld(t, rooms.Kind{Name: "calendar", New: func() rooms.Handler { return &calendar{} }, Routes: calendarRoutes, Durability: d})
		ann := w.Join("calendar/ann", "ann", nil)
		rt := ann.Room()
		w.Crash()
		ann.Leave()
		if w.Advance(time.Hour); rt.Loaded() {
			t.Error("a waiting alarm keeps its room loaded")
		}
		w.Advance(23*time.Hour + time.Second)
		w.Crash()
		w.Advance(25 * time.Hour)
		got := rt.Handler().(*calendar).Resets
		first := "Jan  2 00:00:00"
		if !d.Journaled() { // the crash has undone the first call
			first = "Jan  2 00:00:01"
		}
		if want := []string{first, "Jan  3 00:00:00"}; !slices.Equal(got, want) || rt.Loaded() {
			t.Errorf("resets at %q, want %q; loaded: %v", got, want, rt.Loaded())
		}
	}
}

func TestSetAlarmErrors(t *testing.T) {
	full := func(r rooms.Room) {
		for n := range rooms.MaxTimers - 1 {
			r.SetTimer(fmt.Sprint(n), time.Hour)
		}
	}
	for _, tt := range []struct {
		durability rooms.Durability
		before     func(rooms.Room)
		name       string
		year       int
		want       string
	}{
		{name: "past", year: 1},
		{name: "far", year: 2200},
		{name: "too far", year: 9999, want: "after 2200"},
		{name: "none", year: 2031, durability: rooms.None(), want: "durability is None"},
		{name: "one more", year: 2031, before: full, want: "the limit is 256"},
		{name: "reset", year: 2031, before: full},
	} {
		var err error
		do := func(r rooms.Room) {
			if tt.before != nil {
				tt.before(r)
			}
			err = rooms.SetAlarm(r, tt.name, time.Date(tt.year, 1, 1, 0, 0, 0, 0, time.UTC))
		}
		rt := roomtest.New(t, rooms.Kind{Name: "calendar", New: func() rooms.Handler { return &calendar{do: do} }, Routes: calendarRoutes, Durability: tt.durability})
		rt.Join("ann", nil).Input("do")
		if (err == nil) != (tt.want == "") || err != nil && !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: the error is %v, want %q", tt.name, err, tt.want)
		}
		rt.Advance(time.Second)
		if got := rt.Handler().(*calendar).Resets; (len(got) == 1) != (tt.name == "past") {
			t.Errorf("%s: alarms fired at %q", tt.name, got)
		}
	}
}
