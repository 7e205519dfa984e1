package daemon

import (
	"cmp"
	"math"
	"os"
	"runtime/debug"

	"github.com/limpet-games/limpet/internal/base/sys/pressure"
	"github.com/limpet-games/limpet/internal/node/flags"
)

// MemoryFlags hold the process's memory limit.
type MemoryFlags struct{ mib int }

// Register adds --memory.
func (m *MemoryFlags) Register(f *flags.Set) {
	f.Int(&m.mib, "memory", 0, 0, 1<<30, "memory limit in MiB; 0 uses the container's or machine's. At 70% of memory "+
		"or file descriptors new rooms are rejected, at 80% new connections, and at 90% the slowest clients are "+
		"disconnected")
}

// Watch adds a part that monitors memory and file descriptors, and returns the monitor.
func (m *MemoryFlags) Watch(w *Wiring) *pressure.Monitor {
	if w.embedded { // the process's usage is not this daemon's
		return pressure.New(pressure.Config{Log: w.Log, Metrics: w.Metrics})
	}
	given := int64(m.mib) << 20
	if given > 0 && os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(given / 10 * 9)
	}
	memory := cmp.Or(given, containerMemory(os.DirFS("/")))
	if os.Getenv("GOMEMLIMIT") != "" {
		memory = lowerLimit(memory, debug.SetMemoryLimit(-1))
	}
	p := pressure.New(pressure.Config{Memory: memory, Log: w.Log, Metrics: w.Metrics})
	w.Parts.Add("pressure", p.Run)
	return p
}

// lowerLimit returns the lower of two limits. No limit is 0 for the first, and math.MaxInt64 for the second.
func lowerLimit(limit, runtime int64) int64 {
	switch {
	case runtime == math.MaxInt64:
		return limit
	case limit == 0:
		return runtime
	}
	return min(limit, runtime)
}
