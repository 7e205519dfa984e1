//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/limpet-games/limpet/internal/base/botproto"
	"github.com/limpet-games/limpet/test/harness/cluster"
)

// A server first has only the travelers, for idleFor. Then they come again, and three waves of the template's bots follow.
const (
	travelers = 20
	idleFor   = 12 * time.Second

	firstWave = 1000 // players; the second wave makes them busy, and the third all that are offered
	busy      = 1500
	// A part of the first wave times the steps. The other bots yield to it, because they need most of their core.
	timing = 100

	// Times since the first wave began.
	secondWaveAt        = 15 * time.Second
	travelFrom          = 35 * time.Second
	thirdWaveAt         = 65 * time.Second
	fullFrom, fullUntil = 120 * time.Second, 135 * time.Second
)

// launch measures what players feel while a server fills up, with HTTPS and default settings.
type launch struct {
	*gameRun
	travelers string // executable
	offered   int
	redis     bool
}

func gameCommand(r *runner, f *flags) action {
	l := &launch{gameRun: &gameRun{runner: r}}
	l.templateFlags(f)
	f.intVar(&l.offered, "players", 3000, busy+1, "players who try to join; they must be more than fit")
	f.BoolVar(&l.redis, "redis", false, "store the rooms in a Redis on the same core")
	return func(ctx context.Context) error {
		name, err := l.buildBaseline(ctx)
		if err != nil {
			return err
		}
		if err := l.build(ctx); err != nil {
			return err
		}
		if l.travelers, err = cluster.Program(ctx, l.programs, "bench/travelers"); err != nil {
			return err
		}
		return r.eachRound(func(round int) error { return l.compareInTurn(ctx, name, round, l.measure) })
	}
}

// compareInTurn measures both builds. They take turns to go first.
func (g *gameRun) compareInTurn(ctx context.Context, baseline string, round int, measure func(context.Context, string) (figures, error)) (err error) {
	games, names := [2]string{g.game, g.baseline}, [2]string{"limpet", baseline}
	var results [2]figures
	for _, i := range []int{round % 2, 1 - round%2} {
		if results[i], err = measure(ctx, games[i]); err != nil {
			return fmt.Errorf("%s: %w", names[i], err)
		}
		for _, f := range results[i] {
			g.progress.line("%s: %s: %s", names[i], f.Name, withRange(f.Limpet))
		}
	}
	for i, f := range results[0] {
		g.add(f.Name, f.Limpet[0]).by(baseline, results[1][i].Limpet[0])
	}
	return nil
}

// wave is a bot program that starts at some time, and measures over some period.
type wave struct {
	program         string
	bots            int
	ramp            time.Duration // 0 for the usual rate
	at, from, until time.Duration
	yields          bool

	playing atomic.Int64
	total   botproto.Figures // once run has returned
}

func (w *wave) run(ctx context.Context, s *gameServer) error {
	if err := cluster.Sleep(ctx, w.at); err != nil {
		return err
	}
	ramp := min(cmp.Or(w.ramp, arrivalOf(w.bots)), (w.from-w.at)/2)
	command := []string{w.program}
	if w.yields {
		command = []string{"nice", w.program}
	}
	order := botproto.Order{Bots: w.bots, Ramp: ramp, Rest: w.from - w.at - ramp, For: w.until - w.from}
	defer w.playing.Store(0)
	return s.order(ctx, command, order, func(r botproto.Report) error {
		w.playing.Store(int64(r.Playing))
		w.total = r.Total
		return nil
	})
}

// botCores returns the CPU use of waves that have measured the same period.
func botCores(waves []*wave) (cores float64) {
	for _, w := range waves {
		cores += w.total.CPU / w.total.Seconds
	}
	return cores
}

// demand is what a server needs over some period.
type demand struct {
	players    float64 // at its end
	memoryKiB  float64 // likewise
	cores      float64
	writtenKiB float64 // per second
}

func (u *demand) measure(ctx context.Context, s *gameServer, waves []*wave, from, until time.Duration) error {
	if err := cluster.Sleep(ctx, from); err != nil {
		return err
	}
	period := until - from - time.Second // the bots leave at its end
	used, written := measureCPU(s.pids()), s.sum("io", "write_bytes:")
	errSleep := cluster.Sleep(ctx, period)
	cpu, errCPU := used()
	u.cores, u.writtenKiB = cpu[0].Seconds()/period.Seconds(), (s.sum("io", "write_bytes:")-written)/1024/period.Seconds()
	u.memoryKiB = s.sum("status", "RssAnon:")
	for _, w := range waves {
		u.players += float64(w.playing.Load())
	}
	return errors.Join(errSleep, errCPU)
}

// measure fills a new server.
func (l *launch) measure(ctx context.Context, game string) (all figures, err error) {
	server, err := l.newServer(ctx, game, playSettings{https: true, sheds: true, redis: l.redis})
	if err != nil {
		return nil, err
	}
	defer func() { err = cmp.Or(err, server.discard()) }()
	idle := &wave{program: l.travelers, bots: travelers, from: time.Second, until: idleFor}
	if err := idle.run(ctx, server); err != nil {
		return nil, err
	}
	travel := &wave{program: l.travelers, bots: travelers, from: travelFrom, until: thirdWaveAt}
	timed := &wave{program: l.bots, bots: timing, ramp: arrivalOf(firstWave), from: fullFrom, until: fullUntil}
	first := &wave{program: l.bots, bots: firstWave - timing, ramp: timed.ramp, from: fullFrom, until: fullUntil, yields: true}
	waves := []*wave{
		travel, timed, first,
		{program: l.bots, bots: busy - firstWave - travelers, at: secondWaveAt, from: fullFrom, until: fullUntil, yields: true},
		{program: l.bots, bots: l.offered - busy + travelers, at: thirdWaveAt, from: fullFrom, until: fullUntil, yields: true},
	}
	group, ctx := errgroup.WithContext(ctx)
	for _, w := range waves {
		group.Go(func() error { return w.run(ctx, server) })
	}
	var whenBusy, whenFull demand
	group.Go(func() error { return whenBusy.measure(ctx, server, waves, travelFrom, thirdWaveAt) })
	group.Go(func() error { return whenFull.measure(ctx, server, waves, fullFrom, fullUntil) })
	if err := group.Wait(); err != nil {
		return nil, err
	}
	if idle.total.Transfers.Count == 0 || travel.total.Transfers.Count == 0 || timed.total.InputLatency.Count == 0 {
		return nil, errors.New("the bots have not played")
	}
	all.add("nearly idle: travel, p50, ms", idle.total.Transfers.P50)
	all.add("1,000 arrive in 10 s: join, p50, ms", first.total.Joins.P50)
	all.add("1,500 offered: players admitted", whenBusy.players)
	all.add("- travel, p50, ms", travel.total.Transfers.P50)
	all.add("- travel, p99, ms", travel.total.Transfers.P99)
	all.add("full: players admitted", whenFull.players)
	all.add("- step, p99, ms", timed.total.InputLatency.P99)
	all.add("- request, p50, ms", timed.total.Requests.P50)
	all.add("- states per player and second", float64(first.total.States)/first.total.Played)
	all.add("- share of the core, %", 100*whenFull.cores)
	all.add("- bots' share of theirs, %", 100*botCores(waves[1:]))
	all.add("- memory per player, KiB", whenFull.memoryKiB/whenFull.players)
	all.add("- disk writes per player, KiB/s", whenFull.writtenKiB/whenFull.players)
	return all, nil
}
