package engine

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/limpet-games/limpet/internal/base/callstats"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/engine/watchdog"
	"github.com/limpet-games/limpet/wire"
)

type (
	Walk  struct{ Result string }
	Trade struct{ Result string }
)

func resultOf(name string) error {
	switch name {
	case "refuse":
		return fmt.Errorf("wrapped: %w", rooms.Refuse("no"))
	case "fail":
		return errors.New("no rules")
	case "block":
		time.Sleep(3 * watchdog.Interval)
	}
	return nil
}

func TestHandlersAreCountedByType(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newView(newMemStore())
		n := startWith(t, v, testConfig(v, "a#1", []rooms.Kind{{
			Name: "reef", Durability: rooms.Journal(), New: func() rooms.Handler { return rooms.Base{} },
			Routes: []rooms.Route{
				rooms.OnInput(func(_ rooms.Base, _ rooms.Room, _ rooms.Member, in Walk) error { return resultOf(in.Result) }),
				rooms.OnRequest(func(_ rooms.Base, _ rooms.Room, _ rooms.Member, in Trade) (int, error) { return 0, resultOf(in.Result) }),
			},
		}}))
		_, p, _ := joined(t, n, "reef/a")
		var sent wire.Input
		for _, result := range []string{"", "refuse", "fail", "fail", "block"} {
			p.input(sent+1, fmt.Sprintf(`{"type":"Walk","Result":%q}`, result))
			p.request(sent+2, fmt.Sprintf(`{"type":"Trade","Result":%q}`, result))
			sent += 2
		}
		p.input(sent+1, `{"type":"Fly"}`)
		time.Sleep(3 * time.Second)
		got := map[string]string{}
		for _, c := range n.Calls.Read() {
			got[c.String()] = fmt.Sprintf("%d %d %d %t %s", c.Calls, c.Errors, c.Invalid, c.Seconds >= 0.5, c.Text)
		}
		want := map[string]string{
			"join of kind reef": "1 0 0 false ", "input of kind reef": "0 0 1 false ",
			"input Walk of kind reef": "5 2 0 true no rules", "request Trade of kind reef": "5 2 0 true no rules",
		}
		if !maps.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

type (
	slowTicker struct{ tally }
	slowLeaver struct{ tally }
)

func (*slowTicker) Tick(rooms.Room, time.Duration)               { time.Sleep(3 * watchdog.Interval) }
func (*slowLeaver) Leave(rooms.Room, rooms.Member, rooms.Reason) { time.Sleep(3 * watchdog.Interval) }

func TestHandlerTimesAreExportedFromTheStart(t *testing.T) {
	for want, handler := range map[string]rooms.Handler{"tick": &slowTicker{}, "other methods": &slowLeaver{}} {
		synctest.Test(t, func(t *testing.T) {
			v := newView(newMemStore())
			n := startWith(t, v, testConfig(v, "a#1", []rooms.Kind{{Name: "reef", New: func() rooms.Handler { return handler }, Routes: tallyRoutes}}))
			before := testutil.CollectAndCount(n.Calls)
			l, p, _ := joined(t, n, "reef/a")
			l.send(peer.KindLeave, peer.AppendLeave(nil, p.who, 1))
			time.Sleep(5 * time.Second)
			if all := n.Calls.Read(); !slices.ContainsFunc(all, func(c callstats.Calls) bool { return c.Name == want && c.Seconds > 0 }) {
				t.Errorf("no time was spent in %s: %+v", want, all)
			}
			if after := testutil.CollectAndCount(n.Calls); after != before {
				t.Errorf("%s: %d series appeared with their first event", want, after-before)
			}
		})
	}
}
