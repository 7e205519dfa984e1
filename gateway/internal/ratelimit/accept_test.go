package ratelimit

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestConnectionsAreTakenOneByOne(t *testing.T) {
	a := NewAcceptPacer(1000, 1)
	now := time.Now()
	var wait time.Duration
	for range 1100 {
		wait = a.Reserve(now)
	}
	if wait < 900*time.Millisecond || wait > 1100*time.Millisecond {
		t.Errorf("the 1100th waits %v", wait)
	}
}

func TestPaceFollowsLateness(t *testing.T) {
	for _, c := range []struct{ rate, cost, full, lagging int }{{1000, 1, 1000, 500}, {10_000, 1, 10_000, 750}, {10_000, 3, 3333, 250}} {
		a, now, factor := NewAcceptPacer(c.rate, c.cost), time.Now(), 1.0
		check := func(lag time.Duration, periods, want int) {
			for range periods {
				factor = a.nextSlowdown(factor, lag)
			}
			a.slowDown(factor)
			n := 0
			for end := now.Add(time.Second); now.Before(end); n++ {
				now = now.Add(a.Reserve(now))
			}
			if n < want*98/100 || n > want*112/100 { // with the burst
				t.Errorf("%+v: %d connections a second with a lag of %v, want %d", c, n, lag, want)
			}
		}
		check(0, 0, c.full)
		check(maxLag+1, 4, c.lagging)
		check(maxLag, 30, c.full)
	}
}

// Each sample is a wake-up, so lag is sampled often only while connections arrive.
func TestLatenessIsMeasured(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := NewAcceptPacer(100, 1)
		var count, connections atomic.Int32
		go a.Adapt(t.Context(), nil, func() int { return int(connections.Load()) }, func(float64) { count.Add(1) }, func(rate float64) {
			if rate != 1 {
				t.Errorf("rate %v without lag", rate)
			}
		})
		samples := func() int32 { // in a second
			time.Sleep(time.Second)
			synctest.Wait()
			return count.Swap(0)
		}
		if n := samples(); n > 0 {
			t.Errorf("%d samples without connections", n)
		}
		connections.Store(1)
		a.Reserve(time.Now())
		if n := samples(); n < 80 || n > 100 {
			t.Errorf("%d samples after a connection", n)
		}
		if n := samples(); n < 9 || n > 20 {
			t.Errorf("%d samples when idle again", n)
		}
	})
}
