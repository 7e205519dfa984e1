//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/limpet-games/limpet/test/harness/cluster"
)

// honestGame is a game that sets no option, with its load.
type honestGame struct {
	name       string
	players    int
	isTemplate bool // otherwise it is a kind of bench/plain
}

// honestGames lacks the template react, whose game is that of realtime.
var honestGames = []honestGame{
	{"realtime", 200, true}, {"turns", 500, true}, {"phaser", 200, true}, {"world", 300, true},
	{"relayed-cursors", 50, false}, {"saved-cursors", 50, false}, {"rows", 20, false},
}

// defaultsCommand compares games with default settings in the working tree and in a release.
func defaultsCommand(r *runner, f *flags) action {
	var names []string
	for _, h := range honestGames {
		names = append(names, h.name)
	}
	only, release := f.only("games", names), f.String("release", "", "version or commit to compare with (default: the last release)")
	duration := f.Duration("duration", 15*time.Second, "duration of each measurement")
	return func(ctx context.Context) error {
		if err := os.MkdirAll(r.programs, 0o755); err != nil {
			return err
		}
		baseline, checkout, err := r.checkOutRelease(ctx, *release)
		if err != nil {
			return err
		}
		games := slices.DeleteFunc(slices.Clone(honestGames), func(h honestGame) bool { return !slices.Contains(only(), h.name) })
		runs := make([]*gameRun, len(games))
		for i, h := range games {
			r.progress.line("building %s", h.name)
			runs[i] = &gameRun{runner: r, from: h.players, duration: *duration}
			if err := h.build(ctx, runs[i], checkout); err != nil {
				return fmt.Errorf("build %s: %w", h.name, err)
			}
		}
		return r.eachRound(func(round int) error {
			for i, h := range games {
				if err := h.compare(ctx, runs[i], baseline, round); err != nil {
					return fmt.Errorf("%s: %w", h.name, err)
				}
			}
			return nil
		})
	}
}

// build sets the executables of g. release is a checkout.
func (h honestGame) build(ctx context.Context, g *gameRun, release string) error {
	const plain = "bench/plain"
	bots, build := "cmd/limpet/internal/starter/"+h.name+"/bots", g.buildTemplate
	if !h.isTemplate {
		copied := filepath.Join(release, plain)
		if err := errors.Join(os.RemoveAll(copied), os.CopyFS(copied, os.DirFS(plain))); err != nil {
			return err
		}
		bots, build = plain+"/bots", func(ctx context.Context, checkout, _ string) (string, error) {
			return g.buildPackage(ctx, checkout, plain)
		}
	}
	var errOurs, errTheirs, errBots error
	g.game, errOurs = build(ctx, ".", h.name)
	g.baseline, errTheirs = build(ctx, release, h.name)
	g.bots, errBots = g.buildPackage(ctx, ".", bots)
	return errors.Join(errOurs, errTheirs, errBots)
}

// buildPackage builds a command of a checkout, and returns the executable.
func (g *gameRun) buildPackage(ctx context.Context, checkout, pkg string) (string, error) {
	dir, err := os.MkdirTemp(g.dir, "program-")
	if err != nil {
		return "", err
	}
	program := filepath.Join(dir, filepath.Base(pkg))
	_, err = cluster.Output(ctx, checkout, "env", "CGO_ENABLED=0", "go", "build", "-buildvcs=false", "-o", program, "./"+pkg)
	return program, err
}

func (h honestGame) compare(ctx context.Context, g *gameRun, baseline string, round int) error {
	if err := os.Setenv("KIND", h.name); err != nil { // for the bots of bench/plain
		return err
	}
	ours, theirs, err := g.playWorlds(ctx, round)
	if err != nil {
		return err
	}
	add := func(name string, a, b float64) { g.add(h.name+": "+name, a).by(baseline, b) }
	add(cpuFigure, ours.cpu, theirs.cpu)
	add("disk writes per player, KiB/s", ours.writtenKiB, theirs.writtenKiB)
	add("input to state, p50, ms", ours.bots.Latency.P50, theirs.bots.Latency.P50)
	add("input to state, p99, ms", ours.bots.Latency.P99, theirs.bots.Latency.P99)
	return nil
}
