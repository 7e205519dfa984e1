package sim

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/cespare/xxhash/v2"
)

// random is a stream of random numbers for one goroutine.
type random struct{ *rand.Rand }

// newRandom returns the stream that a seed has for a purpose.
func newRandom(seed uint64, purpose string) random {
	return random{rand.New(rand.NewPCG(seed, xxhash.Sum64String(purpose)))}
}

// fork returns a stream for another goroutine.
func (r random) fork() random { return newRandom(r.Uint64(), "") }

func (r random) oneIn(n int) bool { return r.IntN(n) == 0 }

// between returns a whole number of milliseconds from low to high, so that events often coincide.
func (r random) between(low, high time.Duration) time.Duration {
	return (low + time.Duration(r.Int64N(int64(high-low)+1))).Truncate(time.Millisecond)
}

// pause sleeps for a random time, and reports whether ctx is still running.
func (r random) pause(ctx context.Context, low, high time.Duration) bool {
	sleep(ctx, r.between(low, high))
	return ctx.Err() == nil
}

func pick[T any](r random, from []T) T { return from[r.IntN(len(from))] }

func sleep(ctx context.Context, d time.Duration) {
	if d <= 0 {
		return
	}
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
	case <-ctx.Done():
	}
}

// eventually polls cond, and reports whether it held within the timeout.
func eventually(timeout time.Duration, cond func() bool) bool {
	for deadline := time.Now().Add(timeout); !cond(); time.Sleep(250 * time.Millisecond) {
		if time.Now().After(deadline) {
			return false
		}
	}
	return true
}
