package daemon

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path"
	"runtime"
	"strings"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/pressure"
	"github.com/limpet-games/limpet/internal/base/sys/process"
)

// CPU returns a function that reads the process's CPU time. It returns nil for an embedded daemon, unless its simulated
// network has such a function.
func (w *Wiring) CPU() func() pressure.CPU {
	if simulated, ok := w.Network.(interface{ CPU() func() pressure.CPU }); ok {
		return simulated.CPU()
	}
	if w.embedded {
		return nil
	}
	r := &cpuReader{root: os.DirFS("/")}
	return func() pressure.CPU { return r.read(process.CPUTime()) }
}

const (
	poolInterval     = 10 * time.Second       // between reads of the quota, which can change while a container runs
	withheldInterval = 200 * time.Millisecond // at least, between reads of the kernel's counters; many gateways may ask
)

// cpuReader reads what the kernel knows about this process's CPUs. It is safe for concurrent use.
type cpuReader struct {
	root fs.FS

	mu                 sync.Mutex
	pool               string
	cores              float64
	withheld           withheld
	poolAt, withheldAt time.Time
}

func (r *cpuReader) read(used time.Duration) pressure.CPU {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	if now.Sub(r.poolAt) >= poolInterval {
		r.pool, r.cores = cpuPool(r.root, runtime.NumCPU())
		r.poolAt = now
	}
	if now.Sub(r.withheldAt) >= withheldInterval {
		r.withheld.update(r.root, used)
		r.withheldAt = now
	}
	return pressure.CPU{Used: used, Queued: r.withheld.queued, Stolen: r.withheld.stolen,
		Procs: float64(runtime.GOMAXPROCS(0)), Pool: r.pool, Cores: r.cores}
}

// Cores returns the number of CPUs that this process may use. A quota can make it a fraction.
func Cores() float64 {
	_, cores := cpuPool(os.DirFS("/"), runtime.NumCPU())
	return cores
}

// cpuPool names the CPUs that this process runs on, and returns their number. They are those of its affinity mask, or
// the lowest quota of its control groups.
func cpuPool(root fs.FS, allowed int) (name string, cores float64) {
	read := func(file string) string {
		b, _ := fs.ReadFile(root, file) // only Linux has these files, and only some of them
		return string(bytes.TrimSpace(b))
	}
	machine := read("proc/sys/kernel/random/boot_id")
	if machine == "" {
		machine, _ = os.Hostname() // without one, all such machines count as one
	}
	_, mask, _ := strings.Cut(read("proc/self/status"), "Cpus_allowed:")
	mask, _, _ = strings.Cut(mask, "\n")
	name, cores = machine+mask, float64(allowed)
	namespace, _ := fs.ReadLink(root, "proc/self/ns/cgroup") // paths are relative to it
	for line := range strings.Lines(read("proc/self/cgroup")) {
		f := strings.SplitN(strings.TrimSpace(line), ":", 3) // ID:CONTROLLERS:PATH
		if len(f) != 3 || f[1] != "" && !strings.Contains(","+f[1]+",", ",cpu,") {
			continue
		}
		for at := path.Clean("/" + f[2]); ; at = path.Dir(at) {
			limit := read(path.Join("sys/fs/cgroup", at, "cpu.max"))
			if dir := path.Join("sys/fs/cgroup/cpu", at); f[1] != "" { // version 1
				limit = read(dir+"/cpu.cfs_quota_us") + " " + read(dir+"/cpu.cfs_period_us")
			}
			var quota, period float64
			if _, err := fmt.Sscan(limit, &quota, &period); err == nil && quota > 0 && quota/period < cores {
				host, _ := os.Hostname() // tells containers apart that have no namespace of their own
				name, cores = machine+host+namespace+at, quota/period
			}
			if at == "/" {
				break
			}
		}
	}
	return name, cores
}
