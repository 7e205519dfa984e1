//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/limpet-games/limpet/test/harness/cluster"
)

// gameRun measures the world template and its bots, as limpet build ships it. The server has CPU 0, and the bots CPU 1.
type gameRun struct {
	*runner
	game, baseline, bots string // executables
	from                 int
	duration             time.Duration
}

const (
	maxLatencyMS = 100 // p99, from an input to its state
	// minStates is 90% of the states that a player gets per second. Late ticks share one, which costs little latency.
	minStates = 16.2
	gameStep  = 1.1
	offered   = 3 // times the capacity, in an overload
)

func gameCommand(r *runner, f *flags) action {
	g := &gameRun{runner: r}
	only := f.only("parts", []string{"sqlite", "redis", "overload"})
	f.StringVar(&g.game, "game", "", "executable of the template, in place of building it")
	f.StringVar(&g.baseline, "baseline", "", "executable of the template from another release, to run beside it")
	f.intVar(&g.from, "players", 1000, 10, "players of the first step")
	f.DurationVar(&g.duration, "duration", 15*time.Second, "duration of each step")
	return func(ctx context.Context) error {
		if err := g.build(ctx); err != nil {
			return err
		}
		return r.eachRound(func(int) error {
			for _, part := range only() {
				if err := g.measure(ctx, part); err != nil {
					return fmt.Errorf("%s: %w", part, err)
				}
			}
			return nil
		})
	}
}

// build creates the template and builds it, as a user would.
func (g *gameRun) build(ctx context.Context) (err error) {
	if err := os.MkdirAll(g.programs, 0o755); err != nil {
		return err
	}
	if g.bots, err = cluster.Program(ctx, g.programs, "cmd/limpet/internal/starter/world/bots"); err != nil || g.game != "" {
		return err
	}
	g.progress.line("building the template")
	g.game, err = g.buildTemplate(ctx, ".")
	return err
}

// buildTemplate builds the template of a checkout of Limpet, and returns the executable.
func (g *gameRun) buildTemplate(ctx context.Context, checkout string) (string, error) {
	dir, err := os.MkdirTemp(g.dir, "template-")
	if err != nil {
		return "", err
	}
	limpet, source := filepath.Join(dir, "limpet"), filepath.Join(dir, "mygame")
	if _, err := cluster.Output(ctx, checkout, "go", "build", "-buildvcs=false", "-o", limpet, "./cmd/limpet"); err != nil {
		return "", err
	}
	if _, err := cluster.Output(ctx, checkout, limpet, "new", "--template", "world", "--checkout", ".", source); err != nil {
		return "", err
	}
	_, err = cluster.Output(ctx, source, limpet, "build")
	return filepath.Join(source, "mygame"), err
}

func (g *gameRun) measure(ctx context.Context, part string) error {
	names := []string{
		"players", "p99 of input to state, ms", "states per player and second", "CPU per player, µs/s", "disk writes per player, KiB/s",
		"bots' share of their CPU, %", "p99 of requests, ms", "p50 of transfers, ms", "p99 of transfers, ms",
	}
	for i, game := range []string{g.game, g.baseline} {
		if game == "" {
			continue
		}
		var p played
		var err error
		if part == "overload" {
			p, err = g.play(ctx, game, playSettings{players: offered * g.from, sheds: true})
		} else {
			p, err = g.climb(ctx, game, part == "redis")
		}
		if err != nil {
			return err
		}
		players := float64(max(1, p.players))
		for j, value := range []float64{
			float64(p.players), p.latencyMS, p.states / players, p.cores * 1e6 / players, p.written / 1024 / players, 100 * p.botCores,
			p.requests.P99, p.transfers.P50, p.transfers.P99,
		} {
			if name := part + ": " + names[j]; i == 0 {
				g.add(name, value)
			} else {
				g.of(name).by("baseline", value)
			}
		}
		if i == 0 && part == "sqlite" {
			g.add("sqlite: cores", p.cores).by("formula", (p.states*deliveryUS+p.ticks*tickUS+p.messages*messageUS)/1e6)
			g.add("sqlite: disk writes, MiB/s", p.written/(1<<20)).by("formula", p.messages*messageKiB/1024)
		}
	}
	return nil
}

// climb returns the largest step within maxLatencyMS and minStates. Later runs start from there, and an overload is a multiple of it.
func (g *gameRun) climb(ctx context.Context, game string, redis bool) (best played, err error) {
	failed := false
	for players := g.from; players >= 10; {
		p, err := g.play(ctx, game, playSettings{players: players, redis: redis})
		if err != nil {
			return best, err
		}
		next := float64(players) * gameStep
		if p.latencyMS <= maxLatencyMS && p.players >= players*99/100 && p.states >= minStates*float64(players) {
			best = p
		} else {
			failed, next = true, float64(players)/gameStep
		}
		if failed && best.players > 0 {
			if game == g.game && !redis {
				g.from = best.players
			}
			return best, nil
		}
		players = int(next + 0.5)
	}
	return best, errors.New("no number of players stays within the latency limit")
}

// play starts a new server, and measures it under load.
func (g *gameRun) play(ctx context.Context, game string, s playSettings) (p played, err error) {
	server, err := g.newServer(ctx, game, s)
	if err != nil {
		return p, err
	}
	defer func() { err = cmp.Or(err, server.discard()) }()
	p, err = server.playBots(ctx, g.bots, s.players, g.duration)
	g.progress.line("%s: %d of %d players, p99 %.0f ms, %.1f states each, %.0f%% of the CPU",
		filepath.Base(game), p.players, s.players, p.latencyMS, p.states/float64(max(1, p.players)), 100*p.cores)
	return p, err
}
