package retry

import (
	"context"
	"math"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

const ms = time.Millisecond

func TestDelayDoublesUpToMax(t *testing.T) {
	b := Backoff{Initial: 10 * ms, Max: 250 * ms}
	for attempt, want := range map[int]time.Duration{
		-1: 10 * ms, 0: 10 * ms, 1: 20 * ms, 4: 160 * ms, 5: 250 * ms,
		40: 250 * ms, 63: 250 * ms, 64: 250 * ms, math.MaxInt: 250 * ms, // Initial<<attempt overflows
	} {
		if got := b.Delay(attempt); got != want {
			t.Errorf("Delay(%d) = %v, want %v", attempt, got, want)
		}
	}
	if got := (Backoff{Initial: time.Second, Max: ms}).Delay(0); got != ms {
		t.Errorf("Delay(0) = %v with Initial above Max, want Max", got)
	}
}

func TestJitterOnlyShortens(t *testing.T) {
	for _, c := range []struct {
		jitter    float64
		attempt   int
		low, high time.Duration
	}{
		{0.5, 0, 50 * ms, 100 * ms},
		{0.5, 20, 500 * ms, time.Second},
		{1, 1, 0, 200 * ms},
	} {
		b := Backoff{Initial: 100 * ms, Max: time.Second, Jitter: c.jitter}
		delays := make([]time.Duration, 1000)
		for i := range delays {
			delays[i] = b.Delay(c.attempt)
		}
		low, high, margin := slices.Min(delays), slices.Max(delays), (c.high-c.low)/10
		if low <= c.low || low > c.low+margin || high > c.high || high < c.high-margin {
			t.Errorf("jitter %v, attempt %d: delays span %v to %v, want %v to %v", c.jitter, c.attempt, low, high, c.low, c.high)
		}
	}
}

func TestAttemptsSleepUntilTheContextEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 100*ms)
		defer cancel()
		start := time.Now()
		var got []time.Duration
		for attempt := range (Backoff{Initial: 10 * ms, Max: 30 * ms}).Attempts(ctx) {
			if attempt != len(got) {
				t.Errorf("attempt %d has the number %d", len(got), attempt)
			}
			got = append(got, time.Since(start))
		}
		if want := []time.Duration{0, 10 * ms, 30 * ms, 60 * ms, 90 * ms}; !slices.Equal(got, want) {
			t.Errorf("attempts at %v, want %v", got, want)
		}
		if d := time.Since(start); d != 100*ms {
			t.Errorf("the loop ended after %v, want 100ms", d)
		}
	})
}

func TestBreakDoesNotSleep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		for attempt := range (Backoff{Initial: 10 * ms, Max: time.Second}).Attempts(t.Context()) {
			if attempt == 1 {
				break
			}
		}
		if d := time.Since(start); d != 10*ms {
			t.Errorf("the loop ended after %v, want 10ms", d)
		}
	})
}

func TestDoneContextAllowsExactlyOneAttempt(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for range 100 { // a select between two ready cases would pick at random
		n := 0
		for range (Backoff{}).Attempts(ctx) {
			n++
		}
		if n != 1 {
			t.Fatalf("%d attempts, want 1", n)
		}
	}
}
