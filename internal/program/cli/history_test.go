package cli

import (
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/internal/ops/api"
)

func TestWatchShowsEachEventOnce(t *testing.T) {
	now := time.Now()
	began := now.Add(-time.Hour) // the cluster's clock is not this machine's
	event := func(ms time.Duration, what history.What, text string) api.Event {
		return api.Event{Event: history.Event{Time: began.Add(ms * time.Millisecond), What: what, Node: "host-1", Text: text}}
	}
	notice := func(ms time.Duration) api.Event { return event(ms, history.Order, "notice") }
	shown := shownEvents{}
	for _, c := range []struct {
		name   string
		answer []api.Event
		fresh  int
	}{
		{"at first", []api.Event{event(0, history.NodeJoined, "started"), notice(100)}, 2},
		{"clocks were adjusted", []api.Event{event(1, history.NodeJoined, "started"), notice(99)}, 0},
		{"the node does not answer", nil, 0},
		{"the same happens again", []api.Event{notice(101), notice(900), notice(901)}, 2},
		{"only others tell of it", []api.Event{event(800, history.NodeJoined, "joined"), notice(900), notice(901)}, 0},
		{"and again, much later", []api.Event{notice(40_000)}, 1},
	} {
		now = now.Add(followEvery)
		if got := shown.fresh(c.answer, now); len(got) != c.fresh {
			t.Errorf("%s: shows %v, want %d", c.name, got, c.fresh)
		}
	}
	if shown.fresh(nil, now.Add(time.Hour)); len(shown) > 0 {
		t.Errorf("still remembered: %v", shown)
	}
}
