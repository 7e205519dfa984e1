package engine

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/internal/base/callstats"
	"github.com/limpet-games/limpet/internal/ops/judge"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

func TestFailuresAreCountedByPlayerAndCause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		walk := func(_ *tally, r rooms.Room, m rooms.Member, in Walk) error {
			if in.Result == "panic" {
				panic("no winner")
			}
			return resultOf(in.Result)
		}
		v := newView(newMemStore())
		cfg := testConfig(v, "a#1", []rooms.Kind{{
			Name: "reef", New: func() rooms.Handler { return &tally{} }, Routes: append([]rooms.Route{rooms.OnInput(walk)}, tallyRoutes...),
		}})
		n := startWith(t, v, cfg)
		_, p, _ := joined(t, n, "reef/last")
		for i, result := range []string{"refuse", "fail", "fail", "panic"} {
			p.input(wire.Input(i+1), `{"type":"Walk","Result":"`+result+`"}`)
			time.Sleep(time.Second)
		}
		all := judge.NewTable(n.Calls.Counts())
		if c := all[callstats.Topic{Kind: "reef", Event: callstats.Errors, Of: "input Walk"}]; c.Events != 2 || c.Repeats != 1 || c.Others != 1 {
			t.Errorf("two errors of one player, and a refusal, count as %+v", c)
		}
		cause := all[callstats.Topic{Kind: "reef", Event: callstats.RoomFailed, Of: "failed"}].Text
		if !strings.Contains(cause, "(tallies_test.go:") || !strings.HasSuffix(cause, "no winner") {
			t.Errorf("the cause of the failure is %q", cause)
		}
	})
}
