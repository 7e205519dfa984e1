//go:build linux

package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/limpet-games/limpet/bench/network"
	"github.com/limpet-games/limpet/bench/system"
)

// savingRun measures what storing costs. Each of its parts compares the working tree with one baseline.
type savingRun struct {
	*gameRun
	baselineName             string // of the template
	ours, released, colyseus network.System
	tables, markets, farms   int
	rows, changed, hosts     int
	durability               string // empty for each game's own
	defaultPatches           bool   // of Colyseus
	cpus                     string // of the servers of bench/turns
}

// savingPart is a few lines of the table.
type savingPart struct {
	name  string
	build action
	round func(ctx context.Context, round int) error
}

func savingCommand(r *runner, f *flags) action {
	s := &savingRun{gameRun: &gameRun{runner: r}}
	s.templateFlags(f)
	f.require("without", "empty: use bench cpu", func() bool { return s.without == "" })
	parts := s.parts()
	var names []string
	for _, p := range parts {
		names = append(names, p.name)
	}
	only := f.only("parts", names)
	f.DurationVar(&s.duration, "duration", 30*time.Second, "duration of each measurement")
	f.require("duration", "at least 3s", func() bool { return s.duration >= 3*time.Second })
	f.intVar(&s.from, "players", 500, 10, "players of the world")
	f.intVar(&s.tables, "tables", 1000, 1, "number of tables")
	f.intVar(&s.hosts, "hosts", 1, 1, "hosts of a server with tables, markets or farms")
	f.intVar(&s.markets, "markets", 150, 1, "number of markets")
	f.intVar(&s.farms, "farms", 1, 1, "number of farms or colonies")
	f.intVar(&s.rows, "rows", 20_000, 1, "rows of a farm or a colony")
	f.intVar(&s.changed, "changed", 0, 0, "random bytes that each move in a farm also changes")
	f.require("changed", "0 with the part farm-colyseus", func() bool { return s.changed == 0 || !slices.Contains(only(), "farm-colyseus") })
	f.StringVar(&s.durability, "durability", "", "none, checkpoint or journal (default: checkpoint for farms and colonies, and otherwise journal)")
	f.require("durability", "none, checkpoint or journal", func() bool {
		return slices.Contains([]string{"", "none", "checkpoint", "journal"}, s.durability)
	})
	f.BoolVar(&s.defaultPatches, "default-patches", false, "Colyseus sends a table's changes every 50 ms, and not by hand after each write")
	f.choiceVar(&s.cpus, "cpus", "0", "CPUs of the servers, except the world's; the players have CPU 1", "0", "0,1")
	f.BoolVar(&s.admitsAll, "admit-all", false, "turn load shedding off, for a machine on which other programs run")
	return func(ctx context.Context) error {
		parts = slices.DeleteFunc(parts, func(p savingPart) bool { return !slices.Contains(only(), p.name) })
		for _, p := range parts {
			if err := p.build(ctx); err != nil {
				return err
			}
		}
		return r.eachRound(func(round int) error {
			for _, p := range parts {
				if err := p.round(ctx, round); err != nil {
					return fmt.Errorf("%s: %w", p.name, err)
				}
			}
			return nil
		})
	}
}

func (s *savingRun) parts() []savingPart {
	turns := func(name, game string, redis bool, baseline *network.System) savingPart {
		return savingPart{name, s.buildTurns(baseline), func(ctx context.Context, round int) error {
			return s.compareTurns(ctx, name, s.turnsOf(game, redis), *baseline, round)
		}}
	}
	return []savingPart{
		{"world", s.buildWorlds, s.compareWorld},
		turns("tables", "table", false, &s.released),
		turns("tables-redis", "table", true, &s.released),
		turns("tables-colyseus", "table", false, &s.colyseus),
		turns("tables-redis-colyseus", "table", true, &s.colyseus),
		turns("farm", "farm", false, &s.released),
		turns("farm-redis", "farm", true, &s.released),
		turns("farm-colyseus", "farm", true, &s.colyseus),
		turns("colony", "colony", false, &s.released),
		turns("market", "market", false, &s.released),
		{"start", s.buildWorlds, s.compareStarts},
	}
}

// buildWorlds builds both templates, unless it has done so.
func (s *savingRun) buildWorlds(ctx context.Context) (err error) {
	if s.baselineName != "" {
		return nil
	}
	if s.baselineName, err = s.buildBaseline(ctx); err != nil {
		return err
	}
	return s.build(ctx)
}

// buildTurns returns what builds bench/turns for the working tree and for a baseline, unless they are built.
func (s *savingRun) buildTurns(baseline *network.System) action {
	return func(ctx context.Context) error {
		names := map[*network.System]string{
			&s.ours: network.WorkingTree, &s.released: cmp.Or(s.release, lastRelease), &s.colyseus: network.Colyseus,
		}
		for _, target := range []*network.System{&s.ours, baseline} {
			if target.Name != "" {
				continue
			}
			built, err := s.buildWithClients(ctx, "./bench/turns", names[target])
			if err != nil {
				return err
			}
			*target = built[0]
		}
		return nil
	}
}

func (s *savingRun) compareWorld(ctx context.Context, round int) error {
	ours, theirs, err := s.playWorlds(ctx, round)
	if err != nil {
		return err
	}
	add := func(name string, a, b float64) { s.add("world: "+name, a).by(s.baselineName, b) }
	add("disk writes per player, KiB/s", ours.writtenKiB, theirs.writtenKiB)
	add(cpuFigure, ours.cpu, theirs.cpu)
	add("a request, p50, ms", ours.bots.Requests.P50, theirs.bots.Requests.P50)
	add("a step, p99, ms", ours.bots.InputLatency.P99, theirs.bots.InputLatency.P99)
	add("memory per player, KiB", ours.memoryKiB, theirs.memoryKiB)
	return nil
}

// compareStarts starts each template without data, and then again with the data that this has left.
func (s *savingRun) compareStarts(ctx context.Context, round int) error {
	return s.compareInTurn(ctx, s.baselineName, round, func(ctx context.Context, game string) (all figures, err error) {
		dir, err := os.MkdirTemp(s.dir, "server-")
		if err != nil {
			return nil, err
		}
		defer os.RemoveAll(dir)
		for _, which := range []string{"first", "second"} {
			server, err := serveGame(ctx, dir, game, s.sideBySide())
			if err != nil {
				return nil, err
			}
			cpu, err := server.cpuSinceStart()
			if err := cmp.Or(err, server.Stop()); err != nil {
				return nil, err
			}
			all.add("start: CPU time until ready, the "+which+" time, ms", ms(cpu))
		}
		return all, nil
	})
}

// cpuSinceStart returns the CPU time of the server's processes, and of those that have ended.
func (s *gameServer) cpuSinceStart() (sum time.Duration, err error) {
	for _, p := range s.pids() {
		own, errOwn := system.CPUTime(p.Pid())
		stat, errStat := os.ReadFile(fmt.Sprintf("/proc/%d/stat", p))
		if err := cmp.Or(errOwn, errStat); err != nil {
			return 0, err
		}
		_, children := parseTimes(string(stat))
		sum += own + children
	}
	return sum, nil
}
