package roomtest_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

// rewinder records what each input and request reads. It shares its whole state.
type rewinder struct {
	rooms.Base
	Ticks int
	Past  rooms.History[int]
	Read  []string
}

var rewinderRoutes = []rooms.Route{rooms.OnInput((*rewinder).Input), rooms.OnRequest((*rewinder).Request)}

func (g *rewinder) State() any         { return g }
func (g *rewinder) Shared() rooms.View { return g }

func (g *rewinder) Tick(r rooms.Room, _ time.Duration) {
	g.Ticks++
	g.Past.Add(r.Now(), g.Ticks)
}

func (g *rewinder) Input(r rooms.Room, m rooms.Member, _ []byte) error {
	then, _, _ := g.Past.At(rooms.ViewTime(m))
	g.Read = append(g.Read, fmt.Sprint(rooms.RTT(m), r.Now().Sub(rooms.ViewTime(m)), g.Ticks-then))
	return nil
}

func (g *rewinder) Request(r rooms.Room, m rooms.Member, _ []byte) ([]byte, error) {
	_ = g.Input(r, m, nil)
	return nil, nil
}

func TestViewTimeIsLimitedAndSurvivesCrashes(t *testing.T) {
	for _, d := range []rooms.Durability{rooms.Checkpoint(time.Hour), rooms.Journal()} {
		rt := roomtest.New(t, rooms.Kind{
			Name: "k", New: func() rooms.Handler { return new(rewinder) }, Routes: rewinderRoutes, Durability: d, MaxRewind: 400 * time.Millisecond,
		})
		ann := rt.Join("ann", nil)
		ann.SetRTT(100 * time.Millisecond)
		rt.Advance(2 * time.Second)
		rt.Checkpoint()
		for _, ago := range []time.Duration{150 * time.Millisecond, time.Hour, -time.Hour} {
			ann.SetViewTime(rt.Now().Add(-ago))
			ann.Input("shot")
		}
		ann.SetViewTime(rt.Now().Add(-50 * time.Millisecond))
		if _, err := ann.Request("shot"); err != nil {
			t.Fatal(err)
		}
		ann.Input("no view time")
		want := []string{"100ms 150ms 3", "100ms 300ms 6", "100ms 0s 0", "100ms 50ms 1", "100ms 0s 0"}
		check := func() {
			t.Helper()
			if got := rt.Handler().(*rewinder).Read; !slices.Equal(got, want) {
				t.Errorf("journaled %t: read %q, want %q", d.Journaled(), got, want)
			}
		}
		check()
		rt.Crash()
		check()

		rt.Advance(time.Second)
		ann.SetRTT(time.Hour)
		ann.SetViewTime(rt.Now().Add(-time.Hour))
		ann.Input("shot")
		want = append(want, "1s 400ms 8")
		check()
		var seen rewinder
		if ann.Sees(&seen); seen.Ticks == 0 || len(seen.Past.Values) > 0 {
			t.Errorf("the player sees %d ticks and %d past values", seen.Ticks, len(seen.Past.Values))
		}
		rt.Crash() // fails the test if the replay reads another RTT
	}
}
