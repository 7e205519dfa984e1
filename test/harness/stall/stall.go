// Package stall measures time without the periods in which the machine did not run this process.
//
// A virtual machine on a busy host stops for up to a second now and then. A test that holds real processes to a promised
// time must not count that against them. Use it for upper bounds only: the processes' timers do count such periods.
package stall

import (
	"sync"
	"time"
)

const (
	// interval is how often the watcher reads the clock.
	interval = 20 * time.Millisecond
	// threshold is the longest gap between two readings that is not a stall.
	threshold = 100 * time.Millisecond
	// maxStalls limits the record. Older stalls are forgotten, and count as running time.
	maxStalls = 4096
)

var process = watcher{last: time.Now()}

// The watcher runs for as long as the process, so that it has seen any period that a test asks about.
func init() {
	go func() {
		for range time.Tick(interval) {
			process.observe(time.Now())
		}
	}()
}

// Since is time.Since without stalls.
func Since(start time.Time) time.Duration { return Between(start, time.Now()) }

// Between returns the time from start to end, both in the past, without stalls.
func Between(start, end time.Time) time.Duration {
	process.observe(time.Now()) // a stall may have ended just now
	return process.between(start, end)
}

type period struct{ start, end time.Time }

// watcher records long gaps between readings of the clock.
type watcher struct {
	mu     sync.Mutex
	last   time.Time
	stalls []period
}

func (w *watcher) observe(now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if now.Sub(w.last) > threshold {
		w.stalls = append(w.stalls[max(0, len(w.stalls)+1-maxStalls):], period{w.last.Add(interval), now})
	}
	if now.After(w.last) {
		w.last = now
	}
}

func (w *watcher) between(start, end time.Time) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	total := end.Sub(start)
	running := total
	for _, s := range w.stalls {
		running -= max(0, min(total, s.end.Sub(start))-max(0, s.start.Sub(start)))
	}
	return running
}
