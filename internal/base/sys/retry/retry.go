// Package retry provides exponential backoff with jitter.
//
// A loop that blocks between attempts ranges over [Backoff.Attempts] and keeps its own exit conditions:
//
//	var err error
//	for range backoff.Attempts(ctx) {
//		if err = call(ctx); !temporary(err) {
//			return err
//		}
//	}
//	return errors.Join(context.Cause(ctx), err)
//
// A caller that sets a timer, or that waits for other events too, counts its attempts and calls [Backoff.Delay].
package retry

import (
	"context"
	"iter"
	"math/rand/v2"
	"time"
)

// Backoff describes the delays between attempts: they start at Initial and double up to Max. It holds no state, so
// goroutines can share one.
type Backoff struct {
	Initial time.Duration // delay after the first attempt
	Max     time.Duration // maximum delay; required

	// Jitter is the largest fraction, from 0 to 1, by which a delay is shortened at random, so that callers that fail
	// together do not retry together. Use 0.5 unless a delay must be exact (0) or spread fully (1). Jitter never
	// lengthens a delay, so Max always holds.
	Jitter float64
}

// Delay returns how long to wait after the given attempt has failed. Attempts count from 0.
func (b Backoff) Delay(attempt int) time.Duration {
	d := b.Max
	if n := max(attempt, 0); b.Initial <= b.Max>>n { // shifting Max, not Initial, cannot overflow
		d = b.Initial << n
	}
	if spread := time.Duration(float64(d) * b.Jitter); spread > 0 {
		d -= rand.N(spread)
	}
	return d
}

// Attempts yields the attempt numbers 0, 1, 2 and so on, and sleeps for [Backoff.Delay] between them. The sequence
// ends only when ctx is done. The first attempt always runs, immediately, even if ctx is already done: code after the
// loop can rely on having the result of at least one attempt.
func (b Backoff) Attempts(ctx context.Context) iter.Seq[int] {
	return func(yield func(int) bool) {
		for attempt := 0; yield(attempt); attempt++ {
			if !Sleep(ctx, b.Delay(attempt)) {
				return
			}
		}
	}
}

// Sleep waits until d has passed or ctx is done. It reports whether ctx is still live.
func Sleep(ctx context.Context, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}
