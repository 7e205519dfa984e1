//go:build linux

package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"time"

	"github.com/limpet-games/limpet/test/harness/cluster"
)

// runner holds what all benchmarks need, and collects their results.
type runner struct {
	// From the flags.
	json     string // file for the results
	programs string // directory of the built programs
	profiles string // directory for profiles
	rounds   int
	repeats  int  // of a run that other programs have disturbed
	pin      bool // this process runs on CPU 1

	dir      string // temporary, for logs and data
	out      io.Writer
	progress *progress
	started  []func() // each stops a cluster or its players

	figures                // printed as a table, and written as JSON
	runs    []result       // of scenarios
	report  map[string]any // further fields of the JSON
}

// execute runs a benchmark in a temporary directory, and reports its results.
func (r *runner) execute(measure action) (err error) {
	// Fail before measuring if the results cannot be written.
	if err := errors.Join(os.MkdirAll(filepath.Dir(r.json), 0o755), os.MkdirAll(cmp.Or(r.profiles, "."), 0o755)); err != nil {
		return err
	}
	if err := clearSettings(); err != nil {
		return err
	}
	if r.pin {
		if err := pinSelf(); err != nil {
			return err
		}
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if r.dir, err = os.MkdirTemp("", "limpet-bench-"); err != nil {
		return err
	}
	defer os.RemoveAll(r.dir)
	if r.programs, err = filepath.Abs(cmp.Or(r.programs, filepath.Join(r.dir, "bin"))); err != nil {
		return err
	}
	err = measure(ctx)
	r.stopClusters()
	r.write(r.out)
	if len(r.runs) > 0 {
		fmt.Fprintln(r.out, quietness(r.runs))
		r.report["runs"] = r.runs
	}
	if _, ok := r.report["figures"]; !ok {
		r.report["figures"] = r.figures
	}
	if r.json == "" || err != nil && len(r.figures)+len(r.runs) == 0 { // keep earlier results if there are no new ones
		return err
	}
	raw, errJSON := json.MarshalIndent(r.report, "", "  ")
	if errJSON == nil {
		errJSON = os.WriteFile(r.json, append(raw, '\n'), 0o644)
	}
	return errors.Join(err, errJSON)
}

// clearSettings removes the variables of Limpet and of Go's collector from the environment. They would change what is measured.
func clearSettings() (err error) {
	for _, v := range os.Environ() {
		if name, _, _ := strings.Cut(v, "="); strings.HasPrefix(name, "LIMPET_") || name == "GOGC" || name == "GOMEMLIMIT" {
			err = errors.Join(err, os.Unsetenv(name))
		}
	}
	return errors.Join(err, os.Setenv("LIMPET_CONFIG_DIR", os.DevNull))
}

// pinSelf moves this process to CPU 1. It executes the program again, so that the Go runtime sees one CPU.
func pinSelf() error {
	const mark = "BENCH_PINNED"
	if runtime.GOMAXPROCS(0) == 1 && os.Getenv(mark) != "" {
		return nil
	}
	taskset, errTaskset := exec.LookPath("taskset")
	nice, errNice := exec.LookPath("nice")
	if errTaskset != nil || errNice != nil || runtime.NumCPU() < 2 {
		return errors.New("-pin needs taskset, nice and two CPUs")
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	return syscall.Exec(nice, append([]string{"nice", "-n", "-15", taskset, "-c", "1", self}, os.Args[1:]...), append(os.Environ(), mark+"=1"))
}

// eachRound calls f for each round, until it fails.
func (r *runner) eachRound(f func(round int) error) error {
	for round := range r.rounds {
		r.progress.line("round %d of %d", round+1, r.rounds)
		if err := f(round); err != nil {
			return err
		}
	}
	return nil
}

// inOrder calls the functions until one fails.
func inOrder(ctx context.Context, steps ...action) error {
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// poll calls done at an interval, until it returns true or an error.
func poll(ctx context.Context, interval time.Duration, done func() (bool, error)) error {
	for {
		if ok, err := done(); ok || err != nil {
			return err
		}
		if err := cluster.Sleep(ctx, interval); err != nil {
			return err
		}
	}
}
