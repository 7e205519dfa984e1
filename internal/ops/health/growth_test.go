package health

import (
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
)

func TestGrowthIsNamedWithItsBuild(t *testing.T) {
	// The state compresses to a fifth, and is saved every 5 s.
	state := func(bytes func(second int) int) func(*fakeHost, int) {
		return func(h *fakeHost, s int) {
			r := &h.rooms[1]
			r.StateBytes = int64(bytes(s - s%5))
			r.Fill = float64(r.StateBytes) / (5 * mib)
		}
	}
	const quick = 2 * time.Minute
	for name, c := range map[string]struct {
		within       time.Duration
		each         func(h *fakeHost, second int)
		want, detail string
	}{
		"a goroutine leak": {quick, func(h *fakeHost, s int) { h.usage.Goroutines = 50 + 120*s }, "goroutines_leak warning", "grew by 7200 in 1m"},
		"a slow one":       {17 * time.Minute, func(h *fakeHost, s int) { h.usage.Goroutines = 50 + s }, "goroutines_leak warning", "in 15m"},
		"a burst":          {quick, func(h *fakeHost, s int) { h.usage.Goroutines = 50 + 500*min(s, 10) }, "", ""},
		"rooms arrive": {quick, func(h *fakeHost, s int) {
			h.rooms, h.usage.Goroutines = reefs("a", 10*s, Room{}), 50+10*s
		}, "", ""},
		"idle rooms wake up": {quick, func(h *fakeHost, s int) { h.rooms, h.usage.Goroutines = reefs("a", 1200, Room{}), 50+10*s }, "", ""},
		"a growing state": {quick, state(func(s int) int { return s * 170 << 10 / 60 }), "state_growing warning",
			"room reef/a1 has 325.8 KiB, which after compression is 6% of the limit, and grows by 1"},
		"a state that grows slowly": {10 * time.Minute, state(func(s int) int { return mib + 100*s }), "", ""},
		"a state that is trimmed":   {10 * time.Minute, state(func(s int) int { return mib + s%60*5000 }), "", ""},
		"a large state":             {quick, state(func(int) int { return 9 * mib / 2 }), "state_near_limit warning", "90% of the limit"},
		"a state that is too large": {quick, state(func(int) int { return 12 * mib }), "state_over_limit warning", "240% of the limit"},
		"a room fills with players": {quick, func(h *fakeHost, s int) {
			h.rooms[1].Members = s
			state(func(s int) int { return 5000 * s })(h, s)
		}, "", ""},
	} {
		h := newFakeHost("host-1")
		h.rooms, h.build = reefs("a", 3, Room{}), &api.NewBuild{Build: "v2", Since: h.now}
		h.run(c.within, func(s int) {
			if got := codesOf(verdictOf(h.report())); c.want == "" && got != "" {
				t.Fatalf("%s: %s after %d s", name, got, s)
			}
			c.each(h, s)
		})
		got := verdictOf(h.report())
		if codesOf(got) != c.want {
			t.Errorf("%s: got %q, want %q", name, codesOf(got), c.want)
		} else if c.want != "" {
			if p := got.Problems[0]; !strings.Contains(p.Detail, c.detail) || (p.After == nil) != (p.Code == StateNearLimit.Code) {
				t.Errorf("%s: %s", name, p.Detail)
			}
		}
	}
}
