package pressure

import (
	"context"
	"math/rand/v2"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/process"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/base/sys/timer"
)

// Level is a load shedding level. Each level includes those before it.
type Level int32

// The levels.
const (
	None          Level = iota
	NoRooms             // accept no new rooms
	NoConnections       // accept no new connections
	CutSlowest          // close the connections that cost the most
)

// String returns the level's name in logs.
func (l Level) String() string {
	return [...]string{"none", "no new rooms", "no new connections", "disconnect the slowest"}[min(max(l, 0), 3)]
}

// Thresholds of the levels, in percent of the process's memory or file descriptor limit.
const (
	noRoomsAt       = 70
	noConnectionsAt = 80
	cutSlowestAt    = 90
	hysteresis      = 3 // hysteresis: a level ends this far below its threshold
)

const (
	watchEvery = 500 * time.Millisecond // between measurements
	// minWork is the CPU time that an idle process must use before it is measured again. It cannot grow much with less.
	minWork     = 10 * time.Millisecond
	idlePercent = 5 // of the CPUs
)

// doubt is the percentage of memory of unknown liveness above which the monitor may force a collection. The collector
// would otherwise let the heap double first.
const doubt = 10

// Config configures a monitor.
type Config struct {
	Memory int64 // memory limit in bytes; 0 means the machine's memory
	Log    zerolog.Logger
	// Metrics receives the resource usage and the level. It may be nil.
	Metrics prometheus.Registerer
}

// Monitor measures a process's use of memory and file descriptors. It is safe for concurrent use. A nil Monitor reports
// no pressure.
type Monitor struct {
	cfg     Config
	files   int64 // file descriptor limit; 0 if unknown
	level   atomic.Int32
	memory  atomic.Int32 // percent in use
	cpu     atomic.Int32 // recent percent in use
	cycles  uint64       // GC cycles at the last measurement; owned by Run, like the fields below
	clock   cpuClock
	counts  []count // immutable after Run starts
	bytes   int64   // memory in use
	refresh refresher
	usage   usageMeter

	// Replaced by tests.
	held    func() memory
	collect func()
	open    func() int64
	cpuTime func() time.Duration

	used     *prometheus.GaugeVec
	capacity *prometheus.GaugeVec
	now      prometheus.Gauge
}

// count is a countable resource with a limit.
type count struct {
	resource string
	use      func() (used, most int)
}

// New returns a monitor.
func New(cfg Config) *Monitor {
	if machine := MachineMemory(); cfg.Memory == 0 || machine > 0 && machine < cfg.Memory {
		cfg.Memory = machine
	}
	m := &Monitor{
		cfg: cfg, files: filesAllowed(), held: readMemory, collect: runtime.GC, open: filesOpen, cpuTime: process.CPUTime,
		used: prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "limpet_pressure_used_ratio",
			Help: "Fraction of a resource's limit that the process uses, from 0 to 1. Memory excludes garbage."}, []string{"resource"}),
		capacity: prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "limpet_capacity_used_ratio",
			Help: "Fraction of the process's capacity in use, from 0 to 1, by resource. Scale on the highest."},
			[]string{"resource"}),
		now: prometheus.NewGauge(prometheus.GaugeOpts{Name: "limpet_pressure_level",
			Help: "Load shedding level. 0: none; 1: no new rooms; 2: no new connections; 3: disconnect the slowest."}),
	}
	if cfg.Metrics != nil {
		cfg.Metrics.MustRegister(m.used, m.capacity, m.now,
			prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "limpet_memory_used_bytes",
				Help: "Memory that the process uses, excluding garbage."}, func() float64 { return float64(m.Usage().Memory) }),
			prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "limpet_memory_limit_bytes",
				Help: "The process's memory limit: --memory, or the container's or machine's."},
				func() float64 { return float64(cfg.Memory) }))
	}
	return m
}

// Count adds a countable resource to the capacity metric. Call it before Run.
func (m *Monitor) Count(resource string, use func() (used, most int)) {
	m.counts = append(m.counts, count{resource, use})
}

// Run measures until ctx is done.
func (m *Monitor) Run(ctx context.Context) error {
	for ctx.Err() == nil {
		m.measure()
		idle := m.Level() == None && m.clock.average < idlePercent
		for timer.Tick(ctx, watchEvery) && idle && m.cpuTime()-m.clock.used < minWork {
		}
		retry.Sleep(ctx, rand.N(watchEvery/10)) // other chores and rooms' ticks must not keep counting as demand
	}
	return nil
}

// Level returns the current level.
func (m *Monitor) Level() Level {
	if m == nil {
		return None
	}
	return Level(m.level.Load())
}

// Memory returns the process's memory use in percent of its limit, excluding garbage.
func (m *Monitor) Memory() uint8 {
	if m == nil {
		return 0
	}
	return uint8(m.memory.Load())
}

// CPU returns the process's CPU utilization over the last few seconds, in percent.
func (m *Monitor) CPU() uint8 { return uint8(m.cpu.Load()) }

// measureCapacity updates the capacity metric of each resource.
func (m *Monitor) measureCapacity(memory, files float64) {
	m.clock.sample(time.Now(), m.cpuTime())
	m.cpu.Store(int32(m.clock.average))
	m.capacity.WithLabelValues("cpu").Set(m.clock.average / 100)
	m.capacity.WithLabelValues("memory").Set(memory / 100)
	m.capacity.WithLabelValues("files").Set(files / 100)
	for _, c := range m.counts {
		used, most := c.use()
		m.capacity.WithLabelValues(c.resource).Set(share(int64(used), int64(most)) / 100)
	}
}

// needed returns the process's memory use in percent. If the level depends on whether the rest of the heap is garbage,
// it forces a collection first, unless one has run since the last measurement. It also does if the figure may hide growth.
func (m *Monitor) needed() float64 {
	now := m.held()
	needed, unsure := share(now.needed, m.cfg.Memory), share(now.unsure, m.cfg.Memory)
	stale := m.refresh.due(time.Now(), now, m.clock.average)
	if was := m.Level(); stale || now.cycles == m.cycles && unsure > doubt && next(was, needed+unsure) > next(was, needed) {
		m.collect()
		now = m.held()
		needed = share(now.needed, m.cfg.Memory)
	}
	m.cycles, m.bytes = now.cycles, now.needed
	m.memory.Store(int32(min(100, needed)))
	return needed
}

func (m *Monitor) measure() {
	demand := readDemand()
	memory := m.needed()
	files := share(m.open(), m.files)
	m.used.WithLabelValues("memory").Set(memory / 100)
	m.used.WithLabelValues("files").Set(files / 100)
	m.measureCapacity(memory, files)
	m.usage.set(Usage{Memory: m.bytes, MemoryLimit: m.cfg.Memory, CPU: m.clock.average, Demand: demand})
	was := m.Level()
	is := next(was, max(memory, files))
	if is == was {
		return
	}
	m.level.Store(int32(is))
	m.now.Set(float64(is))
	line := m.cfg.Log.Warn()
	if is < was {
		line = m.cfg.Log.Info()
	}
	line.Stringer("shedding", is).Stringer("was", was).Int("memory_percent", int(memory)).Int("files_percent", int(files)).
		Msg("load shedding level changed")
}

// share returns used as a percentage of all, or 0 if unknown.
func share(used, all int64) float64 {
	if all <= 0 || used < 0 {
		return 0
	}
	return 100 * float64(used) / float64(all)
}

// next returns the level after a measurement. The level rises immediately, and falls with hysteresis.
func next(was Level, used float64) Level {
	at := func(slack float64) Level {
		switch {
		case used >= cutSlowestAt-slack:
			return CutSlowest
		case used >= noConnectionsAt-slack:
			return NoConnections
		case used >= noRoomsAt-slack:
			return NoRooms
		}
		return None
	}
	if up := at(0); up >= was {
		return up
	}
	return min(was, at(hysteresis))
}
