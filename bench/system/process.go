//go:build linux

// Package system starts the system under test, Limpet or a baseline, as child processes and reads their resource usage.
package system

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/limpet-games/limpet/test/harness/cluster"
)

// Process is a running child whose usage can be read.
type Process struct {
	Name string // in results
	Ops  string // HOST:PORT of /metrics and profiles; empty: none

	child *cluster.Process
}

// Measure returns the Process for a child.
func Measure(name string, child *cluster.Process) *Process {
	return &Process{Name: name, Ops: child.OpsAddr(), child: child}
}

// Usage tells what a process has used so far.
type Usage struct {
	CPU     time.Duration
	RSS     uint64 // bytes
	Anon    uint64 // of RSS, what no file backs
	Metrics Metrics
	Allocs  Allocs
}

// Metrics are a process's counters and gauges, with labels in the name.
type Metrics map[string]float64

// Sum adds up all series of a metric whose name and labels begin so.
func (m Metrics) Sum(prefix string) float64 {
	var sum float64
	for k, v := range m {
		if k == prefix || strings.HasPrefix(k, prefix+"{") || strings.Contains(prefix, "{") && strings.HasPrefix(k, prefix) {
			sum += v
		}
	}
	return sum
}

// Usage reads /proc and, where there is one, the operations listener.
func (p *Process) Usage() (Usage, error) {
	u, err := ProcUsage(p.Pid())
	if err != nil || p.Ops == "" {
		return u, err
	}
	if u.Metrics, err = Scrape("http://" + p.Ops + "/metrics"); err != nil {
		return u, err
	}
	u.Allocs, err = readAllocs("http://" + p.Ops + "/debug/pprof/allocs?debug=1")
	return u, err
}

// Pid returns the process ID.
func (p *Process) Pid() int { return p.child.Pid() }

// CPUTime is the user and system time of a process, of all its threads that are
// and were. Its clock (clock_getcpuclockid(3)) counts nanoseconds, where
// /proc/PID/stat has hundredths of a second: a thirtieth of what a quiet server
// uses while it is looked at.
func CPUTime(pid int) (time.Duration, error) {
	var t unix.Timespec
	if err := unix.ClockGettime(int32(^pid<<3|2), &t); err != nil {
		return 0, fmt.Errorf("read CPU time: %w", err)
	}
	return time.Duration(t.Nano()), nil
}

// ProcUsage reads what the kernel knows of a process.
func ProcUsage(pid int) (Usage, error) {
	var u Usage
	var err error
	if u.CPU, err = CPUTime(pid); err != nil {
		return u, err
	}
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return u, fmt.Errorf("read usage: %w", err)
	}
	u.RSS, u.Anon = kib(status, "VmRSS:"), kib(status, "RssAnon:")
	return u, nil
}

func kib(status []byte, name string) uint64 {
	for line := range strings.SplitSeq(string(status), "\n") {
		if rest, ok := strings.CutPrefix(line, name); ok {
			n, _ := strconv.ParseUint(strings.TrimSpace(strings.TrimSuffix(rest, "kB")), 10, 64)
			return n << 10
		}
	}
	return 0
}

// plain asks for no compression: what gzip holds would be counted as members' memory.
var plain = http.Client{Transport: &http.Transport{DisableCompression: true}}

// Scrape reads the metrics at a URL.
func Scrape(url string) (Metrics, error) { return ScrapeWith(url, "") }

// ScrapeWith is like Scrape, with a token.
func ScrapeWith(url, token string) (Metrics, error) {
	req, err := http.NewRequest(http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	resp, err := plain.Do(req)
	if err != nil {
		return nil, fmt.Errorf("read metrics: %w", err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		return nil, fmt.Errorf("read metrics: %w", err)
	}
	m := Metrics{}
	for line := range strings.SplitSeq(string(text), "\n") {
		at := strings.LastIndexByte(line, ' ')
		if at < 0 || line[0] == '#' {
			continue
		}
		if v, err := strconv.ParseFloat(line[at+1:], 64); err == nil {
			m[line[:at]] = v
		}
	}
	return m, nil
}

// Profile fetches a CPU profile of d into a file.
func (p *Process) Profile(d time.Duration, file string) error {
	return p.fetch(fmt.Sprintf("profile?seconds=%d", int(d.Seconds())), file)
}

// MutexProfile fetches a profile of the waits for locks during d into a file.
func (p *Process) MutexProfile(d time.Duration, file string) error {
	return p.fetch(fmt.Sprintf("mutex?seconds=%d", int(d.Seconds())), file)
}

// HeapProfile has the process collect and fetches what it holds into a file.
func (p *Process) HeapProfile(file string) error { return p.fetch("heap?gc=1", file) }

func (p *Process) fetch(what, file string) error {
	resp, err := http.Get(fmt.Sprintf("http://%s/debug/pprof/%s", p.Ops, what))
	if err != nil {
		return fmt.Errorf("profile %s: %w", p.Name, err)
	}
	defer resp.Body.Close()
	out, err := os.Create(file)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, resp.Body)
	return errors.Join(err, out.Close())
}
