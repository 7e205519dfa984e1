package pressure

import (
	"runtime"
	"runtime/metrics"
	"slices"
	"sync"
	"time"
)

// Usage is a process's recent use of its machine.
type Usage struct {
	Memory, MemoryLimit int64   // bytes, excluding garbage; the limit is 0 if unknown
	CPU                 float64 // percent of all Cores
	Cores               int     // GOMAXPROCS
	// Demand is the median number of goroutines that were running or ready to run. If it is well above the cores in
	// use, the process is short of CPU, whether other processes, a container's limit or a hypervisor withhold it.
	Demand     int
	Goroutines int
}

// SheddingFrom returns the memory use at which load shedding starts, or 0 if it never does.
func (u Usage) SheddingFrom() int64 { return u.MemoryLimit / 100 * noRoomsAt }

// usageMeter keeps the latest Usage.
type usageMeter struct {
	demands [17]int // a ring; owned by Run
	next    int

	mu   sync.Mutex
	last Usage // guarded by mu
}

// Usage returns the latest measurements. They are zero until the monitor runs.
func (m *Monitor) Usage() Usage {
	if m == nil {
		return Usage{}
	}
	m.usage.mu.Lock()
	defer m.usage.mu.Unlock()
	return m.usage.last
}

// set publishes a measurement, with the median of the latest demands.
func (u *usageMeter) set(now Usage) {
	u.demands[u.next], u.next = now.Demand, (u.next+1)%len(u.demands)
	sorted := u.demands
	slices.Sort(sorted[:])
	now.Demand, now.Cores, now.Goroutines = sorted[len(sorted)/2], runtime.GOMAXPROCS(0), runtime.NumGoroutine()
	u.mu.Lock()
	defer u.mu.Unlock()
	u.last = now
}

// readDemand counts the other goroutines that are running or ready to run.
func readDemand() int {
	s := []metrics.Sample{{Name: "/sched/goroutines/running:goroutines"}, {Name: "/sched/goroutines/runnable:goroutines"}}
	metrics.Read(s)
	n := -1
	for i := range s {
		if s[i].Value.Kind() == metrics.KindUint64 {
			n += int(s[i].Value.Uint64())
		}
	}
	return max(0, n)
}

// The live heap is known only after a collection, which the runtime delays until the heap has doubled. A leak would
// stay invisible for up to two minutes.
const (
	refreshEvery = 10 * time.Second // at most
	steadyEvery  = 30 * time.Second // the same without growth, or from busyFrom
	busyFrom     = 40               // percent of CPU from which a collection delays the players
	refreshFrom  = 8 << 20          // bytes of unknown liveness
)

// refresher decides when to force a collection so that growth of the live heap is seen in time.
type refresher struct {
	cycles  uint64
	at      time.Time // when the last collection was seen
	live    int64     // after it
	growing bool      // it found more than the one before
}

// due is given the process's CPU utilization in percent.
func (r *refresher) due(now time.Time, m memory, cpu float64) bool {
	if m.cycles != r.cycles || r.at.IsZero() {
		r.growing = m.live-r.live > max(refreshFrom/2, r.live/32)
		r.cycles, r.at, r.live = m.cycles, now, m.live
	}
	every, least := steadyEvery, m.needed/4
	if r.growing && cpu < busyFrom {
		every, least = refreshEvery, m.needed/16
	}
	return now.Sub(r.at) >= every && m.unsure >= max(refreshFrom, least)
}
