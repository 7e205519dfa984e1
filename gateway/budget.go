package gateway

import "time"

// bucket is a token bucket that holds the tokens of two seconds and may go into debt. Its callers give the rate, in
// tokens a second, and the time, counted from a start of their own. Its value is the time at which it was or will be
// full if nothing more is spent, so a new one is full. It is small, for a connection has several.
type bucket time.Duration

const bucketHolds = 2 * time.Second

// spend spends n tokens and returns how long to wait until the debt is paid.
func (b *bucket) spend(now time.Duration, rate, n int) time.Duration {
	full := max(time.Duration(*b), now) + time.Duration(n)*time.Second/time.Duration(rate)
	*b = bucket(full)
	return max(0, full-bucketHolds-now)
}

// allow spends one token if there is one.
func (b *bucket) allow(now time.Duration, rate int) bool {
	before := *b
	if b.spend(now, rate, 1) > 0 {
		*b = before
		return false
	}
	return true
}

// left returns the tokens in the bucket as the time in which its rate brings them.
func (b *bucket) left(now time.Duration) time.Duration {
	return bucketHolds - max(0, time.Duration(*b)-now)
}

// full reports whether the bucket is like a new one.
func (b *bucket) full(now time.Duration) bool { return b.left(now) >= bucketHolds }
