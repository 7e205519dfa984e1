package ratelimit

import (
	"context"
	"runtime"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/timer"
)

// pacer hands out evenly spaced time slots. Unused slots stay available for the duration of slack.
type pacer struct {
	every, slack time.Duration
	next         time.Time
}

// reserve takes the next slot and returns the time until it starts.
func (p *pacer) reserve(now time.Time) time.Duration {
	if oldest := now.Add(-p.slack); p.next.Before(oldest) {
		p.next = oldest
	}
	wait := max(0, p.next.Sub(now))
	p.next = p.next.Add(p.every)
	return wait
}

// AcceptPacer limits the rate at which connections are accepted. It is safe for concurrent use.
type AcceptPacer struct {
	interval    time.Duration // between connections at the full rate; static
	maxSlowdown float64       // largest factor on interval; static
	arrived     chan struct{} // capacity 1: wakes Adapt

	mu    sync.Mutex
	pacer pacer // guarded by mu
}

// NewAcceptPacer returns a pacer that allows rate connections per second, of which each counts cost times.
func NewAcceptPacer(rate, cost int) *AcceptPacer {
	interval := time.Duration(cost) * time.Second / time.Duration(rate)
	return &AcceptPacer{
		interval: interval, maxSlowdown: max(2, float64(rate)/laggingRate),
		arrived: make(chan struct{}, 1), pacer: pacer{every: interval, slack: 100 * time.Millisecond},
	}
}

// Reserve returns how long to wait before accepting the next connection.
func (a *AcceptPacer) Reserve(now time.Time) time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	select {
	case a.arrived <- struct{}{}:
	default:
	}
	return a.pacer.reserve(now)
}

// Backlogged reports whether connections have lately arrived faster than the rate, so that they have used a part of the burst.
func (a *AcceptPacer) Backlogged(now time.Time) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return now.Sub(a.pacer.next) < a.pacer.slack
}

// busy reports whether a connection has arrived within idleAfter.
func (a *AcceptPacer) busy(now time.Time) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return now.Sub(a.pacer.next) < idleAfter
}

// slowDown sets the time between connections to a multiple of the configured interval.
func (a *AcceptPacer) slowDown(factor float64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.pacer.every = time.Duration(float64(a.interval) * factor)
}

const (
	idleAfter      = time.Second            // without a connection
	sampleInterval = 10 * time.Millisecond  // between lag samples while connections arrive
	adaptInterval  = 100 * time.Millisecond // between rate changes, and between lag samples while idle
	emptyInterval  = 5 * time.Second        // between lag samples without any connection
	maxLag         = 20 * time.Millisecond  // above this the rate goes down
	slowdownStep   = 2                      // applied to the factor on the interval while the process lags
	speedupStep    = 0.9                    // applied otherwise
	// Lag lowers the rate to laggingRate, or to half if that is less. Newcomers must get in even if something else keeps the
	// machine busy.
	laggingRate = 750
)

// Adapt measures the scheduling lag of the process until ctx is done. While the lag is high enough for players to
// notice, it lowers the accept rate, so that connected players take priority over new ones. It passes every sample to
// onLag, and the current fraction of the full rate to onRate. timers may be nil.
func (a *AcceptPacer) Adapt(ctx context.Context, timers *timer.Clock, connections func() int, onLag func(seconds float64), onRate func(float64)) {
	t := timers.New()
	defer t.Stop()
	factor, worst, adapted := 1.0, time.Duration(0), time.Now()
	for {
		wait := adaptInterval
		var arrived chan struct{}
		if a.busy(time.Now()) {
			wait = sampleInterval
		} else if factor == 1 && connections() == 0 {
			wait, arrived = emptyInterval, a.arrived
		}
		now := time.Now()
		due := now.Add(wait)
		t.Set(now, wait)
		select {
		case <-ctx.Done():
			return
		case <-arrived:
			continue
		case <-t.C:
		}
		runtime.Gosched() // a goroutine woken by a timer runs first: queue behind the others
		lag := max(0, time.Since(due))
		onLag(lag.Seconds())
		if worst = max(worst, lag); due.Sub(adapted) < adaptInterval {
			continue
		}
		factor = a.nextSlowdown(factor, worst)
		a.slowDown(factor)
		onRate(1 / factor)
		worst, adapted = 0, due
	}
}

// nextSlowdown returns the factor for the next period, given the worst lag in the last one.
func (a *AcceptPacer) nextSlowdown(factor float64, worst time.Duration) float64 {
	if worst > maxLag {
		return min(a.maxSlowdown, factor*slowdownStep)
	}
	return max(1, factor*speedupStep)
}
