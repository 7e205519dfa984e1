package roomtest

import (
	"runtime/metrics"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/process"
)

const (
	watchInterval = 100 * time.Millisecond
	hungAfter     = 3 * time.Second
	// stuckAfter replaces hungAfter between calls of the handler, where the checks of a large state may take seconds.
	stuckAfter = time.Minute
)

// finishes waits until done is closed. It returns false if r.events stops growing for too long. That counts only CPU time,
// and time in which nothing wants to run, so a busy machine is no hang.
func (r *run) finishes(done <-chan struct{}) bool {
	watch := time.NewTicker(watchInterval)
	defer watch.Stop()
	seen, used := int64(-1), time.Duration(0)
	for stuck, inHandler := time.Duration(0), time.Duration(0); inHandler < hungAfter && stuck < stuckAfter; {
		select {
		case <-done:
			return true
		case <-watch.C:
		}
		before := used
		used = process.CPUTime()
		passed := min(used-before, watchInterval)
		if runsAlone() {
			passed = watchInterval
		}
		switch {
		case r.events.Load() != seen:
			seen, stuck, inHandler = r.events.Load(), 0, 0
		case r.inHandler.Load():
			inHandler += passed
		default:
			stuck += passed
		}
	}
	return false
}

// runsAlone reports whether all other goroutines are blocked.
func runsAlone() bool {
	counts := []metrics.Sample{{Name: "/sched/goroutines/running:goroutines"}, {Name: "/sched/goroutines/runnable:goroutines"}}
	metrics.Read(counts)
	return counts[0].Value.Uint64()+counts[1].Value.Uint64() <= 1
}
