package ratelimit

import (
	"testing"
	"time"
)

func TestBucket(t *testing.T) {
	const rate, now = 10, time.Hour
	var b Bucket
	allowed := 0
	for range 100 {
		if b.Allow(now, rate) {
			allowed++
		}
	}
	if allowed != 2*rate {
		t.Errorf("burst of %d, want %d", allowed, 2*rate)
	}
	if later := now + time.Second/rate; !b.Allow(later, rate) || b.Allow(later, rate) {
		t.Error("one interval does not earn exactly one token")
	}
	if wait := new(Bucket).Spend(now, rate, 5*rate); wait != 3*time.Second {
		t.Errorf("debt of %v, want 3s", wait)
	}
}
