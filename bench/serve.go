//go:build linux

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/limpet-games/limpet/test/harness/cluster"
)

// serveCommand measures what a game's serve command costs without players: the size of the executable, and the memory
// and CPU time of all its processes.
func serveCommand(r *runner, f *flags) action {
	settle := f.Duration("settle", 15*time.Second, "time from the start to the measurement")
	duration := f.Duration("duration", time.Minute, "duration of the measurement")
	f.require("duration", "at least 100ms", func() bool { return *duration >= 100*time.Millisecond })
	f.positional = true
	return func(ctx context.Context) (err error) {
		if f.NArg() == 0 {
			return fmt.Errorf("want the executable of a game (%w)", errUsage)
		}
		info, err := os.Stat(f.Arg(0))
		if err != nil {
			return err
		}
		server, err := cluster.Serve(ctx, cluster.ServeConfig{
			Game: f.Arg(0), Dir: r.dir, Flags: append([]string{"--log-level", "warn"}, f.Args()[1:]...), Output: os.Stderr,
		})
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, server.Stop()) }()
		if err := cluster.Sleep(ctx, *settle); err != nil {
			return err
		}
		r.add("executable, MB", float64(info.Size())/1e6)
		return r.measureIdle(ctx, family(pid(server.Processes[0].Pid())), *duration)
	}
}

func (r *runner) measureIdle(ctx context.Context, pids []pid, duration time.Duration) error {
	if len(pids) < 3 {
		return errors.New("the gateway and the hosts are not running")
	}
	used := measureCPU(slices.Collect(slices.Chunk(pids, 1))...)
	errSleep := cluster.Sleep(ctx, duration)
	cpu, err := used()
	if err := errors.Join(errSleep, err); err != nil {
		return err
	}
	memory, share := r.add("memory (PSS), MB", 0), r.add("% of one CPU", 0)
	for i, p := range pids {
		name, err := os.ReadFile(fmt.Sprintf("/proc/%d/comm", p))
		if err != nil {
			return err
		}
		m, c := float64(p.field("smaps_rollup", "Pss:"))*1024/1e6, 100*cpu[i].Seconds()/duration.Seconds()
		r.add(fmt.Sprintf("- %s (%d): MB", bytes.TrimSpace(name), p), m)
		r.add(fmt.Sprintf("- %s (%d): %% of one CPU", bytes.TrimSpace(name), p), c)
		memory.Limpet[0], share.Limpet[0] = memory.Limpet[0]+m, share.Limpet[0]+c
	}
	return nil
}

// family returns a process and its descendants.
func family(parent pid) []pid {
	pids := []pid{parent}
	all, _ := filepath.Glob("/proc/[0-9]*") // the pattern is valid
	for _, dir := range all {
		if n, _ := strconv.Atoi(filepath.Base(dir)); pid(n).field("status", "PPid:") == parent.Pid() {
			pids = append(pids, family(pid(n))...)
		}
	}
	return pids
}

// field returns the number after a label in one of the process's files in /proc, or 0 if the process has exited.
func (p pid) field(file, label string) (n int) {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/%s", p, file))
	_, rest, _ := strings.Cut(string(text), "\n"+label)
	_, _ = fmt.Sscan(rest, &n)
	return n
}
