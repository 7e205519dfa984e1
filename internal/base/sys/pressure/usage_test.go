package pressure

import (
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

func TestOnlyGrowthForcesCollections(t *testing.T) {
	for name, c := range map[string]struct {
		live, leak, garbage int64 // MiB, and MiB per second
		cpu                 float64
		least, most         int // collections in two minutes
	}{
		"idle":      {100, 0, 0, 0, 0, 0},
		"steady":    {1000, 0, 5, 10, 0, 3},
		"leak":      {100, 3, 0, 10, 9, 12},
		"garbage":   {50, 0, 7, 10, 3, 5},
		"busy leak": {100, 3, 0, 60, 3, 4},
	} {
		var r refresher
		m, now, forced := memory{needed: c.live << 20, live: c.live << 20, cycles: 1}, time.Now(), 0
		r.due(now, m, c.cpu)
		m.cycles++
		leaked := int64(0)
		for range 120 {
			now, m.unsure, leaked = now.Add(time.Second), m.unsure+(c.leak+c.garbage)<<20, leaked+c.leak<<20
			if r.due(now, m, c.cpu) { // the runtime's own memory grows with the garbage
				m = memory{needed: m.needed + leaked + c.garbage<<20, live: m.live + leaked, cycles: m.cycles + 1}
				leaked, forced = 0, forced+1
			}
		}
		if forced < c.least || forced > c.most {
			t.Errorf("%s: %d collections, want %d to %d", name, forced, c.least, c.most)
		}
	}
}

func TestDemandCountsGoroutinesThatWantACPU(t *testing.T) {
	const n = 20
	var stop atomic.Bool
	var all sync.WaitGroup
	defer all.Wait()
	defer stop.Store(true)
	for range n {
		all.Go(func() {
			for !stop.Load() {
				runtime.Gosched()
			}
		})
	}
	most := 0
	for range 100 { // the runtime's count is approximate
		most = max(most, readDemand())
	}
	if most < n/2 {
		t.Errorf("a demand of %d with %d busy goroutines", most, n)
	}
}
