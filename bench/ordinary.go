//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/limpet-games/limpet/bench/system"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/test/harness/cluster"
)

// ordinaryRun plays the ordinary game: see bench/rooms/ordinary.go.
type ordinaryRun struct {
	*runner
	params           system.Params
	systems          []string // Limpet, and perhaps a baseline
	baseline         string   // its name in the table
	rooms, perRoom   int
	warmUp, duration time.Duration
}

// ordinaryCost is the result of one system in one round.
type ordinaryCost struct {
	cpu      float64 // of the servers, in percent of one CPU
	perState float64 // the same in microseconds per state received
	store    float64 // Redis, in percent of one CPU
	bytes    float64 // per state
	p50, p99 float64 // from input to state, in milliseconds
}

func ordinaryCommand(runner *runner, f *flags) action {
	r := ordinaryRun{runner: runner, params: system.Params{Ordinary: true}}
	f.intVar(&r.rooms, "rooms", 15, 1, "number of rooms")
	f.rangeVar(&r.perRoom, "per-room", 8, 1, 50, "players per room")
	f.DurationVar(&r.warmUp, "warm-up", 4*time.Second, "time before each measurement, in which Node compiles")
	f.DurationVar(&r.duration, "duration", 3*time.Second, "duration of each measurement")
	f.require("duration", "at least 1s", func() bool { return r.duration >= time.Second })
	f.BoolVar(&r.params.Pin, "pin", false, pinUsage)
	f.storeVar(&r.params.Store)
	var systems string
	f.choiceVar(&systems, "systems", "limpet,colyseus", "systems to run", "limpet", "limpet,colyseus", "limpet,"+lastRelease)
	f.StringVar(&r.profiles, "profiles", "", "write Limpet's CPU profiles to this directory; profiling costs some CPU itself")
	return func(ctx context.Context) error {
		r.params.Dir, r.params.Binaries = r.dir, r.programs
		r.systems, r.baseline = strings.Split(systems, ","), "Colyseus"
		if strings.HasSuffix(systems, lastRelease) {
			name, commit, err := lookUpRelease(lastRelease)
			if err != nil {
				return err
			}
			r.systems[1], r.baseline = "limpet@"+commit, name
		}
		if err := system.Build(ctx, r.programs, append(r.systems, "colyseus")...); err != nil { // the players need its packages
			return err
		}
		return r.eachRound(func(round int) error { return r.round(ctx, round) })
	}
}

// round plays each system once, in alternating order, and adds the figures.
func (r *ordinaryRun) round(ctx context.Context, round int) (err error) {
	systems := r.systems
	costs := make([]ordinaryCost, len(systems))
	for i := range systems {
		k := (i + round) % len(systems)
		if costs[k], err = r.play(ctx, systems[k]); err != nil {
			return fmt.Errorf("%s: %w", systems[k], err)
		}
	}
	add := func(name string, of func(ordinaryCost) float64) {
		f := r.add(fmt.Sprintf("ordinary game, %d rooms of %d: %s", r.rooms, r.perRoom, name), of(costs[0]))
		if len(costs) > 1 {
			f.by(r.baseline, of(costs[1]))
		}
	}
	add("% of one CPU", func(c ordinaryCost) float64 { return c.cpu })
	r.add(fmt.Sprintf("ordinary game, %d rooms of %d: Redis, %% of one CPU", r.rooms, r.perRoom), costs[0].store)
	add("us of CPU per state", func(c ordinaryCost) float64 { return c.perState })
	add("bytes per state", func(c ordinaryCost) float64 { return c.bytes })
	add("input to state p50, ms", func(c ordinaryCost) float64 { return c.p50 })
	add("input to state p99, ms", func(c ordinaryCost) float64 { return c.p99 })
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
	used, began := measureCPU(s.Procs, s.Others), time.Now()
	errWait := r.wait(ctx, s)
	times, errCPU := used()
	took := time.Since(began)
	played, err := players.Take()
	if err := errors.Join(errWait, errCPU, err); err != nil {
		return c, err
	}
	n := len(played.Latencies)
	if n == 0 || n < played.Inputs*8/10 {
		return c, fmt.Errorf("states showed only %d of %d inputs", n, played.Inputs)
	}
	cpu, states := times[0].Seconds(), float64(played.States)
	c = ordinaryCost{
		cpu: 100 * cpu / took.Seconds(), perState: 1e6 * cpu / states, bytes: float64(played.Bytes) / states,
		p50: percentile(played.Latencies, 50), p99: percentile(played.Latencies, 99), store: 100 * times[1].Seconds() / took.Seconds(),
	}
	r.progress.line("%s: %.1f%% of a CPU, %.1f states per second per player, input to state p50 %.1f ms, p99 %.1f ms",
		name, c.cpu, states/took.Seconds()/float64(r.rooms*r.perRoom), c.p50, c.p99)
	return c, nil
}

// wait returns after the duration of a measurement, during which it takes profiles if they are wanted.
func (r *ordinaryRun) wait(ctx context.Context, s *system.System) error {
	if r.profiles == "" || s.Name != "limpet" {
		return cluster.Sleep(ctx, r.duration)
	}
	var profiling errgroup.Group
	for _, p := range s.Procs {
		profiling.Go(func() error { return p.Profile(r.duration, filepath.Join(r.profiles, "ordinary-"+p.Name+".pprof")) })
	}
	return profiling.Wait()
}
