package cost

import (
	"math"
	"testing"
	"time"
)

func TestWindowFollowsTheLoad(t *testing.T) {
	var w Window
	var now time.Duration
	busy := func(inStep bool) float64 {
		r := w.Recent(now, inStep)
		return float64(r.Busy) / r.Seconds
	}
	for _, load := range []float64{0.5, 0.1} {
		for range 2 * Span / time.Second {
			w.Add(now, now+time.Second, &Sums{Busy: float32(load)})
			now += time.Second
		}
		if got := busy(false); math.Abs(got-load) > 1e-6 {
			t.Errorf("the load is %g, want %g", got, load)
		}
	}
	now += Span
	if got := busy(true); math.Abs(got-0.1) > 1e-6 {
		t.Errorf("a step that has not ended changes the load to %g", got)
	}
	now += Span
	if got := busy(false); got != 0 {
		t.Errorf("an idle room has a load of %g", got)
	}
}

func TestLongStepCountsAgainstItsWholeLength(t *testing.T) {
	var w Window
	w.Add(0, 3*Span, &Sums{Busy: float32(3 * Span.Seconds())})
	if r := w.Recent(3*Span, false); float64(r.Busy) != r.Seconds {
		t.Errorf("busy for %g of %g seconds", r.Busy, r.Seconds)
	}
}
