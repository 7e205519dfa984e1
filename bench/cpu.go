//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/internal/base/botproto"
	"github.com/limpet-games/limpet/test/harness/cluster"
)

const cpuFigure = "CPU per player, µs/s"

// cpuCommand compares the world template of the working tree with that of a release. Both servers run on CPU 0 at the
// same time, so that a change in the machine's speed affects them alike.
func cpuCommand(r *runner, f *flags) action {
	g := &gameRun{runner: r}
	g.templateFlags(f)
	f.intVar(&g.from, "players", 500, 10, "players of each server")
	f.DurationVar(&g.duration, "duration", 15*time.Second, "duration of each round's measurement")
	f.require("duration", "at least 2s", func() bool { return g.duration >= 2*time.Second })
	return func(ctx context.Context) error {
		name, err := g.buildContenders(ctx)
		if err != nil {
			return err
		}
		if err := g.build(ctx); err != nil {
			return err
		}
		if err := r.eachRound(func(round int) error { return g.compareCPU(ctx, name, round) }); err != nil {
			return err
		}
		r.addCPUDifference(name)
		return nil
	}
}

// addCPUDifference sums up the rounds of cpuFigure.
func (r *runner) addCPUDifference(baseline string) {
	if ratios := r.of(cpuFigure).ratios(); len(ratios) > 1 {
		mean, standardError := meanAndError(ratios)
		r.add("CPU per player above "+baseline+": mean, %", 100*(mean-1))
		r.add("- its standard error, %", 100*standardError)
	}
}

// buildContenders is like buildBaseline. For -without, it builds both servers to act as at full load, which neither reaches
// with half of a core.
func (g *gameRun) buildContenders(ctx context.Context) (baseline string, err error) {
	if g.without == "" {
		return g.buildBaseline(ctx)
	}
	if g.baseline, err = g.buildWithout(ctx, "idling", g.without); err == nil {
		g.game, err = g.buildWithout(ctx, "idling")
	}
	return "without " + g.without, err
}

// contender is one of two servers on a CPU.
type contender struct {
	game   string
	server *gameServer
	report atomic.Pointer[botproto.Report] // the bots' latest since they have settled
	cost   worldCost
}

// playing returns the number of bots in rooms, or 0 until they have settled.
func (c *contender) playing() int {
	if r := c.report.Load(); r != nil {
		return r.Playing
	}
	return 0
}

// writtenKiB returns how much the server has written to the disk so far.
func (c *contender) writtenKiB() float64 { return c.server.sum("io", "write_bytes:") / 1024 }

// worldCost is what a server needs for a player of the template.
type worldCost struct {
	cpu        float64 // µs per second
	writtenKiB float64 // per second
	memoryKiB  float64
	bots       botproto.Figures
}

func (g *gameRun) compareCPU(ctx context.Context, baseline string, round int) error {
	a, b, err := g.playWorlds(ctx, round)
	if err != nil {
		return err
	}
	g.add(cpuFigure, a.cpu).by(baseline, b.cpu)
	g.add("disk writes per player, KiB/s", a.writtenKiB).by(baseline, b.writtenKiB)
	g.add("memory per player, KiB", a.memoryKiB).by(baseline, b.memoryKiB)
	g.add("p50 of requests, ms", a.bots.Requests.P50).by(baseline, b.bots.Requests.P50)
	g.add("states per player and second", float64(a.bots.States)/a.bots.Played).by(baseline, float64(b.bots.States)/b.bots.Played)
	g.add("p99 of input to state, ms", a.bots.Latency.P99).by(baseline, b.bots.Latency.P99)
	g.add("p50 of transfers, ms", a.bots.Transfers.P50).by(baseline, b.bots.Transfers.P50)
	g.add("both servers' share of their CPU, %", (a.cpu+b.cpu)*float64(g.from)/1e4)
	return nil
}

// sideBySide returns the settings of a server that is compared with another. They are the defaults, except that a new server's
// first backup is a process of its own, which would end during the measurement.
func (g *gameRun) sideBySide() playSettings {
	return playSettings{sheds: g.without == "" && !g.admitsAll, args: []string{"--backup-every", "0"}}
}

// playWorlds runs a round on new servers. They take turns to start first.
func (g *gameRun) playWorlds(ctx context.Context, round int) (ourCost, theirCost worldCost, err error) {
	ours, theirs := &contender{game: g.game}, &contender{game: g.baseline}
	both := []*contender{ours, theirs}
	if round%2 == 1 {
		slices.Reverse(both)
	}
	for _, c := range both {
		if c.server, err = g.newServer(ctx, c.game, g.sideBySide()); err != nil {
			return ourCost, theirCost, err
		}
		defer func() { err = cmp.Or(err, c.server.discard()) }()
	}
	ctx, stop := context.WithCancelCause(ctx)
	var bots sync.WaitGroup
	defer bots.Wait()
	defer stop(nil)
	for _, c := range both {
		bots.Go(func() {
			stop(c.server.runBots(ctx, g.bots, g.from, g.duration+time.Minute, func(r botproto.Report) error {
				if r.Settled {
					c.report.Store(&r)
				}
				return nil
			}))
		})
	}
	if err := g.measureBoth(ctx, ours, theirs); err != nil {
		return ourCost, theirCost, errors.Join(err, context.Cause(ctx))
	}
	return ours.cost, theirs.cost, nil
}

// measureBoth sets the costs of both servers, over the same period, once all their bots play.
func (g *gameRun) measureBoth(ctx context.Context, ours, theirs *contender) error {
	allPlay := func() (bool, error) { return min(ours.playing(), theirs.playing()) >= g.from, nil }
	if err := poll(ctx, 100*time.Millisecond, allPlay); err != nil {
		return fmt.Errorf("only %d and %d bots have a place (use fewer -players, or a quieter machine): %w", ours.playing(), theirs.playing(), err)
	}
	used, began := measureCPU(ours.server.pids(), theirs.server.pids()), time.Now()
	wroteA, wroteB := ours.writtenKiB(), theirs.writtenKiB()
	errSleep := cluster.Sleep(ctx, g.duration)
	cpu, err := used()
	if err := errors.Join(errSleep, err); err != nil {
		return err
	}
	seconds := time.Since(began).Seconds()
	playersA, playersB := float64(ours.playing()), float64(theirs.playing())
	if min(playersA, playersB) < 0.99*float64(g.from) {
		return fmt.Errorf("only %.0f and %.0f of %d bots have played to the end", playersA, playersB, g.from)
	}
	set := func(c *contender, cpu time.Duration, wrote, players float64) {
		c.cost = worldCost{
			cpu: 1e6 * cpu.Seconds() / seconds / players, writtenKiB: (c.writtenKiB() - wrote) / seconds / players,
			memoryKiB: c.server.sum("status", "RssAnon:") / players, bots: c.report.Load().Total,
		}
	}
	set(ours, cpu[0], wroteA, playersA)
	set(theirs, cpu[1], wroteB, playersB)
	g.progress.line("%.0f µs/s per player, against %.0f: ratio %.3f", ours.cost.cpu, theirs.cost.cpu, ours.cost.cpu/theirs.cost.cpu)
	return nil
}

// meanAndError returns the mean of at least two samples, and its standard error.
func meanAndError(samples []float64) (mean, standardError float64) {
	n, squares := float64(len(samples)), 0.0
	for _, v := range samples {
		mean += v / n
	}
	for _, v := range samples {
		squares += (v - mean) * (v - mean)
	}
	return mean, math.Sqrt(squares / (n - 1) / n)
}
