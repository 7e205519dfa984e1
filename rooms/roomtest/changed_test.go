package roomtest_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

type orchard struct {
	rooms.Base
	Trees map[int8]int `share:"marked"`
	Log   []string     `share:"marked"`
}

func (o *orchard) State() any         { return o }
func (o *orchard) Shared() rooms.View { return o }

func (o *orchard) Input(r rooms.Room, _ rooms.Member, data []byte) error {
	switch string(data) {
	case "grow":
		o.Trees[-1]++
		rooms.Changed(r, o.Trees, -1)
		o.Log = append(o.Log, fmt.Sprint(o.Trees[-1]))
		rooms.ChangedAt(r, o.Log, len(o.Log)-1)
	case "reverse":
		slices.Reverse(o.Log)
		rooms.ChangedAt(r, o.Log)
	case "forget":
		o.Trees[-1]++
	}
	return nil
}

func orchardKind(d rooms.Durability) rooms.Kind {
	return rooms.Kind{Name: "orchard", Durability: d, New: func() rooms.Handler { return &orchard{Trees: map[int8]int{}} }, Routes: []rooms.Route{rooms.OnInput((*orchard).Input)}}
}

func TestMarkedRowsSurviveCrashesAndMigrations(t *testing.T) {
	rt := roomtest.New(t, orchardKind(rooms.Journal()))
	ann := rt.Join("ann", nil)
	for _, happen := range []func(){rt.Checkpoint, rt.Crash, rt.Restart} {
		ann.Input("grow")
		happen()
		ann.Input("grow")
		ann.Input("reverse")
	}
	for _, p := range []*roomtest.Player{ann, rt.Join("bob", nil)} {
		var o orchard
		if p.Sees(&o); fmt.Sprint(o.Trees, o.Log) != "map[-1:6] [6 5 2 1 3 4]" {
			t.Errorf("player %d sees %v %v", p.ID(), o.Trees, o.Log)
		}
	}
}

func TestMissingMarkFailsTheTest(t *testing.T) {
	wantReport(t, "orchard.Trees[-1] changed without a mark: call rooms.Changed", func(t roomtest.T) {
		ann := roomtest.New(t, orchardKind(rooms.None())).Join("ann", nil)
		ann.Input("grow")
		ann.Input("forget")
	})
}
