package daemon

import (
	"runtime/debug"
	"testing"
)

func TestBusyProcessCollectsLessOften(t *testing.T) {
	for name, tc := range map[string]struct {
		live, perSecond uint64 // MiB
		collected       bool
		was, want       int
	}{
		"small heap":           {8, 50, true, 100, 100},
		"little garbage":       {50, 1, true, 100, 100},
		"whole game":           {50, 7, true, 100, 100},
		"flood":                {20, 500, true, 100, 300},
		"large heap":           {1000, 500, true, 100, 100},
		"calm, before the end": {50, 0, false, 400, 400},
		"calm, after the end":  {50, 0, true, 400, 100},
	} {
		p := gcPacer{garbage: maxGarbage, percent: tc.was}
		now := heap{live: tc.live << 20, allocated: tc.perSecond << 20 * uint64(idleCheckInterval.Seconds())}
		if tc.collected {
			now.cycles++
		}
		if got := p.target(heap{}, now); got != tc.want {
			t.Errorf("%s: %d%%, want %d", name, got, tc.want)
		}
	}
	t.Setenv("GOGC", "50")
	if p := newGCPacer(); p.target(heap{}, heap{cycles: 1, live: 50 << 20, allocated: 1 << 30}) != p.percent {
		t.Error("the user's GOGC is replaced")
	}
}

func TestPacerKeepsAPercentageThatOtherCodeHasSet(t *testing.T) {
	defer debug.SetGCPercent(gcPercent())
	for set, want := range map[int]int{100: 400, 50: 50, -1: -1} {
		debug.SetGCPercent(set)
		p := gcPacer{garbage: maxGarbage, percent: 100}
		if p.update(heap{}, heap{cycles: 1, live: minPacedHeap, allocated: 1 << 30}); gcPercent() != want {
			t.Errorf("%d%% has become %d, want %d", set, gcPercent(), want)
		}
	}
}
