package drain

import (
	"context"
	"math"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
)

// pacer controls the speed of a drain. Concurrent migrations lengthen each other's pauses and slow down all other
// rooms. So a drain starts with one migration at a time, and adds more while pauses stay below the target. If even a
// single migration exceeds it, the pacer inserts a delay between migrations. The deadline overrides both.
type pacer struct {
	target      time.Duration // pause per room
	maxInFlight int
	interval    time.Duration // minimum time between starts
	end         time.Time     // when all rooms should be gone: at 75% of the deadline

	mu       sync.Mutex
	finished chan struct{} // closed and replaced when a migration ends; guarded by mu, like all fields below
	inFlight int
	limit    float64       // current concurrency limit
	delay    time.Duration // after each migration
	next     time.Time     // earliest next start
	slowedAt time.Time     // when the pacer last slowed down
	average  time.Duration // moving average of a migration's duration
}

// maxDelay limits the delay after a migration, as a multiple of its pause. A drain loses at most half its speed.
const maxDelay = 1

func newPacer(o Options, now time.Time) *pacer {
	return &pacer{
		target: o.Pause, maxInFlight: o.AtOnce, interval: time.Duration(float64(time.Second) / o.Rate),
		end: now.Add(o.Deadline * 3 / 4), finished: make(chan struct{}), limit: 1,
	}
}

// start blocks until the next migration may start, given the number of rooms left. It returns false if ctx is done.
func (p *pacer) start(ctx context.Context, left int) bool {
	for {
		p.mu.Lock()
		now := time.Now()
		finished, wait := p.finished, p.next.Sub(now)
		fits := p.inFlight < p.allowedLocked(now, left)
		if fits && wait <= 0 {
			p.inFlight++
			p.next = p.next.Add(p.interval)
			p.notBeforeLocked(now.Add(p.interval - pollInterval)) // catch up by at most one poll interval
			p.mu.Unlock()
			return ctx.Err() == nil
		}
		p.mu.Unlock()
		if fits {
			if !retry.Sleep(ctx, wait) {
				return false
			}
			continue
		}
		select {
		case <-finished:
		case <-ctx.Done():
			return false
		}
	}
}

func (p *pacer) notBeforeLocked(t time.Time) {
	if t.After(p.next) {
		p.next = t
	}
}

// allowedLocked returns how many migrations may be in flight.
func (p *pacer) allowedLocked(now time.Time, left int) int {
	return min(max(int(p.limit), int(math.Ceil(p.neededLocked(now, left)))), p.maxInFlight)
}

// neededLocked returns how many migrations must be in flight to finish in time.
func (p *pacer) neededLocked(now time.Time, left int) float64 {
	remaining := p.end.Sub(now)
	if remaining <= 0 {
		return float64(p.maxInFlight)
	}
	return float64(left) * float64(p.average) / float64(remaining)
}

// finish records the end of a migration. A pause of 0 means that the room did not migrate.
func (p *pacer) finish(started time.Time, pause time.Duration, left int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	p.inFlight--
	close(p.finished)
	p.finished = make(chan struct{})
	if pause == 0 {
		return
	}
	p.average += (now.Sub(started) - p.average) / 8
	switch {
	case pause <= p.target && p.delay > time.Millisecond:
		p.delay /= 2
	case pause <= p.target:
		p.delay, p.limit = 0, min(p.limit+1/p.limit, float64(p.maxInFlight))
	case started.Before(p.slowedAt): // the pacer has already reacted to this overload
	default:
		p.slowedAt = now
		if p.delay == 0 && p.limit > 1 {
			p.limit = max(1, p.limit/2)
		} else {
			p.delay = min(max(2*p.delay, pause/8), maxDelay*pause)
		}
	}
	if p.neededLocked(now, left) < 1 { // the deadline allows a delay
		p.notBeforeLocked(now.Add(p.delay))
	}
}
