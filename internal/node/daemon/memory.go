package daemon

import (
	"bufio"
	"bytes"
	"context"
	"io/fs"
	"math"
	"os"
	"path"
	"runtime/debug"
	"runtime/metrics"
	"strconv"
	"strings"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/hugepages"
	"github.com/limpet-games/limpet/internal/base/sys/pressure"
	"github.com/limpet-games/limpet/internal/base/sys/process"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/base/sys/timer"
)

// limitMemory sets the runtime's soft memory limit to 90% of the container's, unless GOMEMLIMIT is set. The rest is for
// memory that the runtime does not count. Near the limit the process then collects more often instead of being killed.
func limitMemory(log zerolog.Logger, root fs.FS) {
	if os.Getenv("GOMEMLIMIT") != "" {
		return // the runtime has read it
	}
	if limit := containerMemory(root); limit > 0 {
		debug.SetMemoryLimit(limit / 10 * 9)
		log.Info().Int64("container_bytes", limit).Int64("limit_bytes", limit/10*9).Msg("memory limit")
	}
}

// MachineMemory returns the memory of this process's container or machine in bytes, or 0 if that is unknown.
func MachineMemory() int64 {
	machine := pressure.MachineMemory()
	if container := containerMemory(os.DirFS("/")); container > 0 && container < machine {
		return container
	}
	return machine
}

// containerMemory returns the lowest cgroup memory limit of this process, or 0 if there is none.
func containerMemory(root fs.FS) int64 {
	groups, err := fs.ReadFile(root, "proc/self/cgroup")
	if err != nil {
		return 0
	}
	least := int64(math.MaxInt64)
	lines := bufio.NewScanner(bytes.NewReader(groups))
	for lines.Scan() { // ID:CONTROLLERS:PATH
		f := strings.SplitN(lines.Text(), ":", 3)
		if len(f) != 3 {
			continue
		}
		top, file := "sys/fs/cgroup", "memory.max"
		if f[1] != "" {
			top, file = "sys/fs/cgroup/memory", "memory.limit_in_bytes"
		}
		if f[1] != "" && f[1] != "memory" {
			continue
		}
		// Ancestors' limits apply too. In a container the path may be the outer machine's, while the root is the
		// container's own group.
		for at := path.Clean("/" + f[2]); ; at = path.Dir(at) {
			if v := readLimit(root, path.Join(top, at, file)); v > 0 {
				least = min(least, v)
			}
			if at == "/" {
				break
			}
		}
	}
	if least >= 1<<60 { // what "unlimited" looks like in version 1
		return 0
	}
	return least
}

func readLimit(root fs.FS, name string) int64 {
	b, err := fs.ReadFile(root, name)
	if err != nil {
		return 0
	}
	v, err := strconv.ParseInt(strings.TrimSpace(string(b)), 10, 64)
	if err != nil { // "max"
		return 0
	}
	return v
}

const (
	idleCheckInterval = 2 * time.Second
	minGarbage        = 512 << 10 // bytes of garbage that justify a collection
	minIdleGarbage    = 2 << 20   // the same without a burst: gossip and health checks produce some all the time
	busyAllocation    = 2 << 20   // bytes allocated per interval from which the process is busy
	// busyCPU is the same for CPU time. Running games allocate almost nothing, and a collection would delay their ticks.
	busyCPU = idleCheckInterval / 20
	// hugePagesFrom is the CPU time per interval from which a process moves to huge pages.
	hugePagesFrom = idleCheckInterval / 50
)

// collectWhenIdle returns the garbage of a finished burst to the operating system. The runtime would wait for two
// minutes or until the heap has doubled, and would keep the memory for the next burst. It also tunes the memory
// of a busy process.
func collectWhenIdle(ctx context.Context) error {
	t := idleCollector{last: readHeap(), cpu: process.CPUTime()}
	var pages hugepages.Collapser
	for pacer, at := newGCPacer(), time.Now(); retry.Sleep(ctx, timer.Aligned(at, idleCheckInterval)-time.Since(at)); {
		at = time.Now() // the interval includes the work
		now, cpu, before := readHeap(), process.CPUTime(), t.cpu
		pacer.update(t.last, now)
		if t.due(now, cpu) {
			debug.FreeOSMemory()
			t.done(readHeap(), process.CPUTime())
		} else if used := cpu - before; used >= hugePagesFrom {
			pages.Collapse(ctx, min(4*used, idleCheckInterval*3/4)) // or a large heap alone would keep the process busy
		}
	}
	return nil
}

// heap is a sample of the runtime's heap metrics.
type heap struct {
	cycles    uint64 // completed GC cycles
	live      uint64 // live bytes after the last cycle
	allocated uint64 // bytes since the start
}

func readHeap() heap {
	s := []metrics.Sample{
		{Name: "/gc/cycles/total:gc-cycles"}, {Name: "/gc/heap/live:bytes"}, {Name: "/gc/heap/allocs:bytes"},
	}
	metrics.Read(s)
	return heap{s[0].Value.Uint64(), s[1].Value.Uint64(), s[2].Value.Uint64()}
}

// idleCollector decides when to collect.
type idleCollector struct {
	last  heap
	cpu   time.Duration // used by the time of last
	since uint64        // bytes allocated when the last collection was seen
	rests int           // collections since the last burst, or the start
}

// due reports whether the process is idle and has garbage: the last interval had no collection, little allocation and
// little CPU time, but earlier ones had. A burst is followed by two collections, because only the second empties a
// sync.Pool.
func (t *idleCollector) due(now heap, cpu time.Duration) bool {
	quiet := now.allocated-t.last.allocated < busyAllocation && cpu-t.cpu < busyCPU
	collected := now.cycles != t.last.cycles // that alone is no burst: the runtime also collects an idle process
	if collected {
		t.since = t.last.allocated
	}
	if t.last, t.cpu = now, cpu; !quiet {
		t.rests = 0
	}
	least := max(minGarbage, now.live/8)
	if t.rests > 1 {
		least = max(least, minIdleGarbage)
	}
	return quiet && !collected && (t.rests == 1 || now.allocated-t.since >= least)
}

// done records the heap after a collection that was due.
func (t *idleCollector) done(now heap, cpu time.Duration) {
	t.last, t.cpu, t.since, t.rests = now, cpu, now.allocated, t.rests+1
}
