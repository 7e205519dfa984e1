//go:build linux

package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// target is a command of this program, and those of its figures that Limpet is held to.
type target struct {
	name        string
	args, short string // short is appended for a brief run
	label       string // precedes the names of the figures
	// aims selects figures by the end of their names, and sets their aims. Figures with an aim of their own are always
	// selected.
	aims map[string]float64
}

var inputToState = map[string]float64{"p50, ms": none, "p99, ms": none}

var targets = []target{
	{"ordinary", "ordinary -pin", "-rounds 1 -duration 1s", "", inputToState},
	{"pairs", "ordinary -pin -rooms 60 -per-room 2", "-rounds 1 -duration 1s", "", inputToState},
	{"echo", "compare -scenario echo -systems limpet,gorilla -pin -duration 1s", "-rounds 1 -repeats 0", "echo: ",
		map[string]float64{"p50, us above gorilla": 45, "CPU, x gorilla": 2}},
	{"join", "compare -scenario joinstorm -systems limpet,gorilla -pin -duration 1s", "-rounds 1 -repeats 0 -clients 1000", "join: ",
		map[string]float64{"CPU, x gorilla": 1.1}},
	{"idle", "compare -scenario idle -systems limpet,rawc -clients 9500 -pin -duration 5s", "-rounds 1 -repeats 0 -clients 1000 -duration 1s",
		"idle members that ping every 15 s: ", map[string]float64{"% of one CPU": 2, "idle CPU of rawc, %": none, "idle CPU, x rawc": none}},
	{"pinged", "compare -scenario idle -systems limpet -clients 9500 -pin -heartbeat 20s -duration 16s -rounds 3",
		"-rounds 1 -repeats 0 -clients 1000 -heartbeat 1s -duration 1s", "idle members that the gateway pings as often: ",
		map[string]float64{"% of one CPU": 2}},
	{"rows", "rows", "-rounds 1 -only pointers", "", nil},
	{"failover", "failover -rounds 5", "-rounds 1 -rooms 200 -large 1000", "", nil},
	{"bans", "bans", "-rounds 1 -bans 200 -rooms 500", "", nil},
	{"accounting", "accounting -scenario arena -clients 2000 -pin -rounds 3 -duration 16s", "-rounds 1 -clients 500 -duration 2s", "", nil},
	{"arena", "compare -systems limpet,gorilla,rawc -pin -duration 2s -clients 2500", "-rounds 1 -repeats 0 -clients 500", "arena: ",
		map[string]float64{"CPU, x gorilla": 0.72, "CPU, x rawc": 1.07}},
	{"broadcast", "compare -scenario broadcast -systems limpet,gorilla,rawc -pin -duration 3s", "-rounds 1 -repeats 0 -duration 1s", "broadcast: ",
		map[string]float64{"CPU, x gorilla": 0.59, "CPU, x rawc": 1.02}},
	{"tls", "compare -systems limpet,gorilla -pin -duration 2s -clients 1000 -tls", "-rounds 1 -repeats 0 -clients 200", "arena over TLS: ",
		map[string]float64{"CPU, x gorilla": 0.71}},
}

// measureTargets is the command "bench targets".
func measureTargets(args []string) error {
	var o options
	var names []string
	for _, t := range targets {
		names = append(names, t.name)
	}
	f := flag.NewFlagSet("bench targets", flag.ContinueOnError)
	only := f.String("only", strings.Join(names, ","), "targets to measure")
	short := f.Bool("short", false, "one small round of each, which shows that they work but is not comparable with the aims")
	f.StringVar(&o.built, "built", "", "directory that caches the built programs")
	f.StringVar(&o.json, "json", "", "write results to this file")
	if err := errors.Join(f.Parse(args), o.prepare()); err != nil {
		return err
	}
	var chosen []target
	for name := range strings.SplitSeq(*only, ",") {
		i := slices.Index(names, name)
		if i < 0 {
			return fmt.Errorf("-only %s: want some of %s (%w)", name, strings.Join(names, ","), errUsage)
		}
		chosen = append(chosen, targets[i])
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	dir, err := os.MkdirTemp("", "limpet-bench-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	if o.built == "" {
		o.built = filepath.Join(dir, "bin")
	}
	var all figures
	for _, t := range chosen { // one that fails does not cost the others' results
		some, errRun := t.measure(ctx, o.built, filepath.Join(dir, t.name+".json"), *short)
		if all = append(all, t.selectFrom(some)...); errRun != nil {
			err = errors.Join(err, fmt.Errorf("%s: %w", t.name, errRun))
		}
		if ctx.Err() != nil {
			break
		}
	}
	all.write(os.Stdout)
	return errors.Join(err, writeJSON(o, map[string]any{"figures": all}))
}

// measure runs the target's command, which writes its figures to file and all else to standard error.
func (t target) measure(ctx context.Context, built, file string, short bool) (figures, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	args := strings.Fields(t.args)
	if short {
		args = append(args, strings.Fields(t.short)...)
	}
	fmt.Fprintf(os.Stderr, "\nbench %s\n", strings.Join(args, " "))
	if slices.Contains(args, "-pin") { // the others build programs of their own
		args = append(args, "-built", built)
	}
	cmd := exec.CommandContext(ctx, self, append(args, "-json", file)...)
	cmd.Stdout, cmd.Stderr = os.Stderr, os.Stderr
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	if err := cmd.Run(); err != nil {
		return nil, err
	}
	raw, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	var report struct{ Figures figures }
	if err := json.Unmarshal(raw, &report); err != nil {
		return nil, fmt.Errorf("read figures: %w", err)
	}
	if len(t.selectFrom(report.Figures)) == 0 {
		return nil, errors.New("no round has given a figure")
	}
	return report.Figures, nil
}

// selectFrom returns copies of the target's figures.
func (t target) selectFrom(all figures) (some figures) {
	for _, measured := range all {
		f := *measured
		wanted := f.Aim != none || f.Times > 0
		for end, aim := range t.aims {
			if strings.HasSuffix(f.Name, end) {
				wanted, f.Aim = true, aim
			}
		}
		if f.Name = t.label + f.Name; wanted {
			some = append(some, &f)
		}
	}
	return some
}
