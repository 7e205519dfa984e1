package roomtest

import (
	"runtime/metrics"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/internal/sys/process"
)

const (
	watchInterval = 100 * time.Millisecond
	hungAfter     = 3 * time.Second
)

// finishes waits until done is closed. It returns false if events stops growing for hungAfter. That counts only CPU time,
// and time in which nothing wants to run, so a busy machine is no hang.
func finishes(done <-chan struct{}, events *atomic.Int64) bool {
	watch := time.NewTicker(watchInterval)
	defer watch.Stop()
	seen, used := int64(-1), time.Duration(0)
	for stuck := time.Duration(0); stuck < hungAfter; {
		select {
		case <-done:
			return true
		case <-watch.C:
		}
		before := used
		switch used = process.CPUTime(); {
		case events.Load() != seen:
			seen, stuck = events.Load(), 0
		case runsAlone():
			stuck += watchInterval
		default:
			stuck += min(used-before, watchInterval)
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
