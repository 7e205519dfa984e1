// Package ratelimit has a gateway's rate limiters: a token bucket for one connection, limits per client address, and
// the pacing of accepts and joins when many clients arrive together.
package ratelimit

import "time"

// Bucket is a token bucket that holds two seconds' worth of tokens and can go into debt. Callers pass the rate, in
// tokens per second, and the time since a start of their choice. The value is the time at which the bucket is full
// again, so the zero Bucket is full. It takes only 8 bytes because each connection has several. It is not safe for
// concurrent use.
type Bucket time.Duration

const burstWindow = 2 * time.Second

// Spend takes n tokens and returns how long to wait until any debt is repaid.
func (b *Bucket) Spend(now time.Duration, rate, n int) time.Duration {
	full := max(time.Duration(*b), now) + time.Duration(n)*time.Second/time.Duration(rate)
	*b = Bucket(full)
	return max(0, full-burstWindow-now)
}

// Allow takes one token if there is one, and reports whether it did.
func (b *Bucket) Allow(now time.Duration, rate int) bool {
	before := *b
	if b.Spend(now, rate, 1) > 0 {
		*b = before
		return false
	}
	return true
}

// left returns the available tokens, as the time it takes to earn them.
func (b *Bucket) left(now time.Duration) time.Duration {
	return burstWindow - max(0, time.Duration(*b)-now)
}

// full reports whether no tokens are missing.
func (b *Bucket) full(now time.Duration) bool { return b.left(now) >= burstWindow }
