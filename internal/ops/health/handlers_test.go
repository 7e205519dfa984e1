package health

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/callstats"
	"github.com/limpet-games/limpet/internal/ops/api"
)

// play runs the host for d. In each second, of ten inputs of each type, the given numbers fail.
func (h *fakeHost) play(d time.Duration, steps, buys int) api.Health {
	h.run(d, func(int) {
		for typ, failed := range map[string]int{"Step": steps, "Buy": buys} {
			c := h.calls.Counter(callstats.Handler{Kind: "reef", Name: "input", Type: typ})
			c.Worked(10 - failed)
			for player := range failed {
				c.Failed(fmt.Sprint(player), "no rules")
			}
		}
	})
	return verdictOf(h.report())
}

func TestFailingHandlers(t *testing.T) {
	const hint = "handler_errors hint"
	for name, c := range map[string]struct {
		usual, now [2]int
		want       string
	}{
		"no errors":                 {},
		"habitual errors":           {[2]int{6, 10}, [2]int{7, 10}, hint},
		"a few new errors":          {[2]int{}, [2]int{1, 0}, hint},
		"nothing has ever worked":   {[2]int{10, 10}, [2]int{10, 10}, "handlers_fail critical"},
		"one type stops working":    {[2]int{3, 0}, [2]int{3, 10}, "handlers_fail critical, " + hint},
		"one type fails more often": {[2]int{0, 1}, [2]int{0, 7}, "handlers_fail warning"},
		"it works again":            {[2]int{10, 10}, [2]int{}, ""},
	} {
		h := newFakeHost("host-1")
		h.play(3*time.Minute, c.usual[0], c.usual[1])
		for _, d := range []time.Duration{90 * time.Second, 10 * time.Minute} {
			if got := codesOf(h.play(d, c.now[0], c.now[1])); got != c.want {
				t.Errorf("%s, after %s: got %q, want %q", name, d, got, c.want)
			}
		}
	}
}

func TestUsualErrorsSurviveAHandover(t *testing.T) {
	old, h := newFakeHost("host-1"), newFakeHost("host-1")
	old.play(20*time.Second, 0, 0)
	h.calls.Inherited = old.Baseline()
	h.build = &api.NewBuild{Build: "v2", Previous: "v1", Since: h.now}
	got := h.play(20*time.Second, 0, 10)
	if codesOf(got) != "handlers_fail critical" || got.Problems[0].After == nil ||
		!strings.HasPrefix(got.Problems[0].Detail, `input Buy of kind reef failed in 190 of 190 calls (before: 0 of 190), most often with "no rules"`) {
		t.Errorf("got %+v", got)
	}
}

func TestUndecodableInputsCountAtAnyTime(t *testing.T) {
	for players, want := range map[int]string{1: "inputs_undecodable hint", 3: "inputs_undecodable warning"} {
		h := newFakeHost("host-1")
		c := h.calls.Counter(callstats.Handler{Kind: "reef", Name: "input"})
		for _, d := range []time.Duration{15 * time.Second, 20 * time.Minute} {
			h.run(d, func(int) {
				c.Worked(5)
				for i := range 6 {
					c.Invalid(fmt.Sprint(i%players), "unknown input type \x1bStep")
				}
			})
			got := verdictOf(h.report())
			if codesOf(got) != want || !strings.Contains(append(got.Problems, got.Hints...)[0].Detail, `type \x1bStep`) {
				t.Errorf("%d players, after %s: got %+v, want %s", players, d, got, want)
			}
		}
		if got := codesOf(h.play(90*time.Second, 0, 0)); got != "" {
			t.Errorf("after the clients' update: got %s", got)
		}
	}
}
