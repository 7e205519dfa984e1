package engine

import (
	"fmt"
	"io"
	"maps"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/judge"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

func TestRoomsBehaviorIsCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		walk := func(_ *tally, r rooms.Room, m rooms.Member, in Walk) error {
			switch in.Result {
			case "kick":
				r.Kick(m, "idle")
			case "close":
				r.Close("over")
			case "panic":
				panic("no winner")
			case "log":
				r.Log().Info("step")
				r.Log().Debug("not logged")
			}
			return resultOf(in.Result)
		}
		v := newView(newMemStore())
		cfg := testConfig(v, "a#1", []rooms.Kind{{
			Name: "reef", New: func() rooms.Handler { return &tally{} }, Routes: []rooms.Route{rooms.OnInput(walk)},
		}})
		cfg.Log = zerolog.New(io.Discard).Level(zerolog.InfoLevel)
		n := startWith(t, v, cfg)
		for i, field := range []string{`"Outcome":""`, `"Result":"refuse"`, `"Result":"kick"`, `"Result":"close"`, `"Result":"log"`} {
			_, p, _ := joined(t, n, wire.Room("reef", fmt.Sprint(i)))
			p.input(1, `{"type":"Walk",`+field+`}`)
			time.Sleep(time.Second)
		}
		got := map[string]string{}
		for _, c := range n.Calls.Counts() {
			if c.Events > 0 {
				got[string(c.Event)+" "+c.Of] = fmt.Sprint(c.Events, c.Others, " ", c.Text)
			}
		}
		want := map[string]string{
			"refused input": "1 4 no", "kicked ": "1 0 idle", "closed ": "1 0 over", "logged ": "1 0 step",
			"misfit input Walk": "1 3 unknown field Outcome, and no Result",
		}
		if !maps.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}

		_, p, _ := joined(t, n, "reef/last")
		for i, result := range []string{"refuse", "log", "refuse", "log", "panic"} {
			p.input(wire.Input(i+1), `{"type":"Walk","Result":"`+result+`"}`)
			time.Sleep(time.Second)
		}
		all := judge.NewTable(n.Calls.Counts())
		for _, topic := range []api.Topic{{Kind: "reef", Event: api.Refused, Of: "input"}, {Kind: "reef", Event: api.Logged}} {
			if all[topic].Repeats == 0 {
				t.Errorf("one player's events are no repeats: %+v", all[topic])
			}
		}
		cause := all[api.Topic{Kind: "reef", Event: api.RoomFailed, Of: "failed"}].Text
		if !strings.Contains(cause, "(tallies_test.go:") || !strings.HasSuffix(cause, "no winner") {
			t.Errorf("the cause of the failure is %q", cause)
		}
	})
}
