//go:build linux

package main

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// machine tells how the machine was during a run.
type machine struct {
	Others float64 `json:"others_cpu_percent"` // that other programs used, or the hypervisor took, of one CPU
	Work   float64 `json:"work_us"`            // that a fixed piece of work took just before
}

// mostOthers is the use by others, in percent of one CPU, above which a run is played again.
const mostOthers = 10

// undisturbed runs a system until other programs have left it alone, or so many times more as the flags say.
func (r *runner) undisturbed(ctx context.Context, name string, p plan) (result, error) {
	for again := 0; ; again++ {
		res, err := r.run(ctx, name, p)
		if err != nil || res.Machine.Others <= mostOthers || again >= r.repeats {
			return res, err
		}
		r.progress.line("%s: other programs used %.0f%% of a CPU; repeating the run", name, res.Machine.Others)
	}
}

// usedCPU is the CPU time that all programs have used, by two counts of which each misses some. The kernel's total
// leaves out interrupts, which most kernels charge to programs: a third of what a server takes on loopback. The sum over
// processes leaves out those of other containers.
type usedCPU struct {
	total, processes time.Duration
	stolen           time.Duration // given to other machines by the hypervisor
}

// since returns what was used or stolen since an earlier count.
func (u usedCPU) since(was usedCPU) time.Duration {
	return max(u.total-was.total, u.processes-was.processes) + u.stolen - was.stolen
}

func used() (usedCPU, error) {
	text, err := os.ReadFile("/proc/stat")
	if err != nil {
		return usedCPU{}, err
	}
	line, _, _ := strings.Cut(string(text), "\n")
	u, err := parseUsed(line)
	files, _ := filepath.Glob("/proc/[0-9]*/stat")
	for _, file := range files {
		text, _ := os.ReadFile(file) // the time of a process that has ended is its parent's
		own, children := parseTimes(string(text))
		u.processes += own + children
	}
	return u, err
}

// tick is the unit of /proc/stat, whatever the kernel counts in.
const tick = 10 * time.Millisecond

func parseUsed(line string) (usedCPU, error) {
	var user, nice, system, idle, iowait, irq, softirq, steal time.Duration
	if _, err := fmt.Sscanf(line, "cpu %d %d %d %d %d %d %d %d", &user, &nice, &system, &idle, &iowait, &irq, &softirq, &steal); err != nil {
		return usedCPU{}, fmt.Errorf("/proc/stat: %q: %w", line, err)
	}
	return usedCPU{total: (user + nice + system) * tick, stolen: steal * tick}, nil
}

// parseTimes returns the time of a process, and that of its ended children: fields 14 to 17 of proc_pid_stat(5).
func parseTimes(stat string) (own, children time.Duration) {
	fields := strings.Fields(stat[strings.LastIndexByte(stat, ')')+1:]) // from the third on
	if len(fields) < 15 {
		return 0, 0
	}
	field := func(number int) time.Duration {
		n, _ := strconv.Atoi(fields[number-3])
		return time.Duration(n) * tick
	}
	return field(14) + field(15), field(16) + field(17)
}

// work returns what a fixed piece of work takes, in us, at best of a few times.
func work() float64 {
	data, best := make([]byte, 1<<20), time.Duration(0)
	for i := range 5 {
		began := time.Now()
		sha256.Sum256(data)
		if took := time.Since(began); i == 0 || took < best {
			best = took
		}
	}
	return float64(best.Nanoseconds()) / 1e3
}

// quietness says how the machine was during runs.
func quietness(all []result) string {
	others, low, top := 0.0, 0.0, 0.0
	for i, r := range all {
		others, top = max(others, r.Machine.Others), max(top, r.Machine.Work)
		if i == 0 || r.Machine.Work < low {
			low = r.Machine.Work
		}
	}
	text := fmt.Sprintf("other programs used at most %.0f%% of a CPU; the calibration workload took %.0f to %.0f us", others, low, top)
	if others > mostOthers || top > 1.25*low {
		text = "THE MACHINE WAS NOT QUIET: " + text
	}
	return text
}
