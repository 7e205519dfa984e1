//go:build linux

package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/limpet-games/limpet/bench/system"
	"github.com/limpet-games/limpet/internal/sys/retry"
)

// ordinaryRun plays the ordinary game: see bench/rooms/ordinary.go.
type ordinaryRun struct {
	options
	params           system.Params
	rooms, perRoom   int
	warmUp, duration time.Duration
}

// ordinaryAims are the targets for CPU time as a multiple of Colyseus's, by the number of rooms and their size.
var ordinaryAims = map[[2]int]float64{{15, 8}: 0.55, {60, 2}: 0.45}

// ordinaryCost is the result of one system in one round.
type ordinaryCost struct {
	cpu      float64 // of the servers, in percent of one CPU
	perState float64 // the same in microseconds per state received
	store    float64 // Redis, in percent of one CPU
	bytes    float64 // per state
	p50, p99 float64 // from input to state, in milliseconds
}

// measureOrdinary is the command "bench ordinary".
func measureOrdinary(args []string) error {
	r := ordinaryRun{params: system.Params{Ordinary: true}}
	f := flag.NewFlagSet("bench ordinary", flag.ContinueOnError)
	f.IntVar(&r.rooms, "rooms", 15, "number of rooms")
	f.IntVar(&r.perRoom, "per-room", 8, "players per room")
	f.IntVar(&r.rounds, "rounds", 5, "rounds")
	f.DurationVar(&r.warmUp, "warm-up", 4*time.Second, "time before each measurement, in which Node compiles")
	f.DurationVar(&r.duration, "duration", 3*time.Second, "duration of each measurement")
	f.BoolVar(&r.params.Pin, "pin", false, "servers on CPU 0; clients and Redis on CPU 1")
	f.StringVar(&r.params.Store, "store", defaultStore(), "redis or sqlite")
	f.StringVar(&r.systems, "systems", "limpet,colyseus", "limpet, or limpet,colyseus")
	f.StringVar(&r.built, "built", "", "directory that caches the built programs")
	f.StringVar(&r.profiles, "profiles", "", "write Limpet's CPU profiles into this directory; profiling costs some CPU itself")
	f.StringVar(&r.json, "json", "", "write results to this file")
	if err := errors.Join(f.Parse(args), r.prepare()); err != nil {
		return err
	}
	if min(r.rooms, r.perRoom, r.rounds) < 1 || r.perRoom > 50 || r.duration < time.Second {
		return fmt.Errorf("want at least one room and round, 1 to 50 players per room, and a duration of 1s or more (%w)", errUsage)
	}
	if r.systems != "limpet" && r.systems != "limpet,colyseus" {
		return fmt.Errorf("-systems %q: want limpet, or limpet,colyseus (%w)", r.systems, errUsage)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	dir, err := os.MkdirTemp("", "limpet-bench-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	if r.params.Dir, r.params.Binaries = dir, r.built; r.built == "" {
		r.params.Binaries = filepath.Join(dir, "bin")
	}
	if err := system.Build(ctx, r.params.Binaries, "limpet", "colyseus"); err != nil {
		return err
	}
	var all figures
	for round := 0; round < r.rounds && err == nil; round++ {
		err = r.round(ctx, round, &all)
	}
	all.write(os.Stdout)
	return errors.Join(err, writeJSON(r.options, map[string]any{"figures": all}))
}

// round plays each system once, in alternating order, and adds the figures.
func (r *ordinaryRun) round(ctx context.Context, round int, all *figures) (err error) {
	systems := strings.Split(r.systems, ",")
	costs := make([]ordinaryCost, len(systems))
	for i := range systems {
		k := (i + round) % len(systems)
		if costs[k], err = r.play(ctx, systems[k]); err != nil {
			return fmt.Errorf("%s: %w", systems[k], err)
		}
	}
	add := func(name string, times float64, of func(ordinaryCost) float64) {
		f := all.add(fmt.Sprintf("ordinary game, %d rooms of %d: %s", r.rooms, r.perRoom, name), none, of(costs[0]))
		if len(costs) > 1 {
			f.by("Colyseus", times, of(costs[1]))
		}
	}
	add("% of one CPU", 0, func(c ordinaryCost) float64 { return c.cpu })
	all.add(fmt.Sprintf("ordinary game, %d rooms of %d: Redis, %% of one CPU", r.rooms, r.perRoom), none, costs[0].store)
	add("us of CPU per state", ordinaryAims[[2]int{r.rooms, r.perRoom}], func(c ordinaryCost) float64 { return c.perState })
	add("bytes per state", 0.37, func(c ordinaryCost) float64 { return c.bytes })
	add("input to state p50, ms", 0, func(c ordinaryCost) float64 { return c.p50 })
	add("input to state p99, ms", 0, func(c ordinaryCost) float64 { return c.p99 })
	return nil
}

// play starts a system and its players, and measures it.
func (r *ordinaryRun) play(ctx context.Context, name string) (c ordinaryCost, err error) {
	s, err := system.Start(ctx, name, r.params)
	if err != nil {
		return c, err
	}
	defer s.Stop()
	players, err := s.StartPlayers(ctx, r.params, r.rooms, r.perRoom)
	if err != nil {
		return c, err
	}
	defer func() { err = errors.Join(err, players.Stop()) }()
	retry.Sleep(ctx, r.warmUp)
	if _, err := players.Take(); err != nil {
		return c, err
	}
	before, errBefore := cpuOf(s.Procs)
	storeBefore, errStoreBefore := cpuOf(s.Others)
	began := time.Now()
	errWait := r.wait(ctx, s)
	after, errAfter := cpuOf(s.Procs)
	storeAfter, errStoreAfter := cpuOf(s.Others)
	took := time.Since(began)
	played, err := players.Take()
	if err := errors.Join(errBefore, errWait, errAfter, errStoreBefore, errStoreAfter, err); err != nil {
		return c, err
	}
	n := len(played.Latencies)
	if n == 0 || n < played.Inputs*8/10 {
		return c, fmt.Errorf("states showed only %d of %d inputs", n, played.Inputs)
	}
	slices.Sort(played.Latencies)
	cpu, states := (after - before).Seconds(), float64(played.States)
	c = ordinaryCost{
		cpu: 100 * cpu / took.Seconds(), perState: 1e6 * cpu / states, bytes: float64(played.Bytes) / states,
		p50: played.Latencies[n/2], p99: played.Latencies[n*99/100], store: 100 * (storeAfter - storeBefore).Seconds() / took.Seconds(),
	}
	fmt.Fprintf(os.Stderr, "%s: %.1f %% of a CPU, %.1f states per second and player, input to state p50 %.1f ms, p99 %.1f ms\n",
		name, c.cpu, states/took.Seconds()/float64(r.rooms*r.perRoom), c.p50, c.p99)
	return c, nil
}

// wait returns after the duration of a measurement, during which it takes profiles if they are wanted.
func (r *ordinaryRun) wait(ctx context.Context, s *system.System) (err error) {
	if r.profiles == "" || s.Name != "limpet" {
		retry.Sleep(ctx, r.duration)
		return ctx.Err()
	}
	done := make(chan error)
	for _, p := range s.Procs {
		go func() { done <- p.Profile(r.duration, filepath.Join(r.profiles, "ordinary-"+p.Name+".pprof")) }()
	}
	for range s.Procs {
		err = errors.Join(err, <-done)
	}
	return err
}

func cpuOf(procs []*system.Process) (sum time.Duration, err error) {
	for _, p := range procs {
		t, errCPU := p.CPU()
		sum, err = sum+t, errors.Join(err, errCPU)
	}
	return sum, err
}
