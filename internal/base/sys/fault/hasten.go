package fault

import (
	"sync/atomic"
	"time"
)

var haste atomic.Int64

// Interval returns the time between two runs of periodic work that is too rare to meet the faults of a simulation. That is d,
// unless Hasten is in effect.
func Interval(d time.Duration) time.Duration { return d / time.Duration(max(haste.Load(), 1)) }

// Hasten divides each Interval by n, until remove is called.
func Hasten(n int) (remove func()) {
	haste.Store(int64(n))
	return func() { haste.Store(0) }
}
