//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/limpet-games/limpet/bench/network"
	"github.com/limpet-games/limpet/bench/system"
	"github.com/limpet-games/limpet/internal/node/supervisor"
	"github.com/limpet-games/limpet/test/harness/cluster"
)

const (
	royalePlayers, royaleTickRate = 80, 40
	// royaleWarmUp lets Node compile, and a server get over the joins.
	royaleWarmUp = 7 * time.Second

	worldPlayers = 1000
	// The world is measured between these times, counted from the first join.
	worldFrom, worldUntil = 20 * time.Second, 36 * time.Second
)

// royaleRun plays the game of bench/royale and the world template, on one new server with default settings after another.
type royaleRun struct {
	*gameRun
	ours, released, colyseus network.System
}

func royaleCommand(r *runner, f *flags) action {
	g := &royaleRun{gameRun: &gameRun{runner: r}}
	g.templateFlags(f)
	f.require("without", "empty: use bench cpu", func() bool { return g.without == "" })
	only := f.only("games", []string{"royale", "world"})
	f.DurationVar(&g.duration, "duration", 4*time.Second, "duration of each measurement of the battle royale")
	f.require("duration", "at least 1s", func() bool { return g.duration >= time.Second })
	return func(ctx context.Context) error {
		if slices.Contains(only(), "royale") {
			if err := g.compareMatches(ctx); err != nil {
				return err
			}
		}
		if !slices.Contains(only(), "world") {
			return nil
		}
		return g.compareWorlds(ctx)
	}
}

// matchCost is what a match needs. Times are in milliseconds per tick.
type matchCost struct {
	hosts, all     float64
	writtenKiB     float64 // per second
	received, sent float64 // bytes per player and second
	states         float64 // per player and second
	rows           float64 // in a player's sight
}

func (g *royaleRun) compareMatches(ctx context.Context) error {
	systems, err := g.buildWithClients(ctx, "./bench/royale", network.WorkingTree, cmp.Or(g.release, lastRelease), network.Colyseus)
	if err != nil {
		return err
	}
	g.ours, g.released, g.colyseus = systems[0], systems[1], systems[2]
	return g.eachRound(func(round int) error { return g.playRound(ctx, round) })
}

// playRound plays each variant once. Those that are compared are close in time, and the order alternates.
func (g *royaleRun) playRound(ctx context.Context, round int) (err error) {
	var plain, plainBefore, journaled, journaledBefore, large, colyseus matchCost
	matches := []struct {
		system network.System
		kind   string
		cost   *matchCost
	}{
		{g.colyseus, "plain", &colyseus}, {g.released, "plain", &plainBefore}, {g.ours, "plain", &plain}, {g.ours, "large", &large},
		{g.released, "journaled", &journaledBefore}, {g.ours, "journaled", &journaled},
	}
	if round%2 == 1 {
		slices.Reverse(matches)
	}
	for _, m := range matches {
		if *m.cost, err = g.playMatch(ctx, m.system, m.kind); err != nil {
			return fmt.Errorf("%s, %s: %w", m.system.Name, m.kind, err)
		}
		g.progress.line("%s, %s: %.2f ms per tick, %.1f states per player and second", m.system.Name, m.kind, m.cost.all, m.cost.states)
	}
	release := g.released.Name
	g.add("hosts' CPU per tick, ms", plain.hosts).by(release, plainBefore.hosts)
	g.add("- bytes to a player per second", plain.received).by(release, plainBefore.received)
	g.add("- bytes from a player per second", plain.sent).by(release, plainBefore.sent)
	g.add("with a journal: hosts' CPU per tick, ms", journaled.hosts).by(release, journaledBefore.hosts)
	g.add("- disk writes, KiB/s", journaled.writtenKiB).by(release, journaledBefore.writtenKiB)
	g.add("all processes' CPU per tick, ms", plain.all).by("Colyseus", colyseus.all)
	g.add("- states per player and second", plain.states).by("Colyseus", colyseus.states)
	g.add("- objects in sight", plain.rows).by("Colyseus", colyseus.rows)
	g.add("- bytes per state", plain.received/plain.states).by("Colyseus", colyseus.received/colyseus.states)
	g.add("ten times the map, marked: hosts' CPU per tick, ms", large.hosts).by("the usual map", plain.hosts)
	return nil
}

// playMatch starts a server, and measures a match of a kind on it.
func (g *royaleRun) playMatch(ctx context.Context, s network.System, kind string) (c matchCost, err error) {
	if s.Client == network.Colyseus {
		return g.playOnColyseus(ctx, s, kind)
	}
	// The first of the hourly backups would fall into the few seconds that are measured.
	server, err := g.newServer(ctx, s.Game, playSettings{sheds: true, args: []string{"--backup-every", "0"}})
	if err != nil {
		return c, err
	}
	defer func() { err = cmp.Or(err, server.discard()) }()
	if c, err = g.measureMatch(ctx, s, kind, server); err == nil && c.hosts == 0 {
		err = errors.New("found no hosts among the server's processes")
	}
	return c, err
}

func (g *royaleRun) playOnColyseus(ctx context.Context, s network.System, kind string) (c matchCost, err error) {
	addr, err := new(supervisor.Ports).Free()
	if err != nil {
		return c, err
	}
	argv := []string{"taskset", "-c", "0", "node", filepath.Join(s.Packages, "royale.mjs"), addr}
	p, err := cluster.Launch(cluster.Command{Name: s.Name, Dir: g.dir, Argv: argv, Output: os.Stderr})
	if err != nil {
		return c, err
	}
	defer p.Signal(syscall.SIGKILL)
	if err := p.AwaitPort(ctx, addr); err != nil {
		return c, err
	}
	return g.measureMatch(ctx, s, kind, &gameServer{Server: &cluster.Server{Processes: []*cluster.Process{p}, URL: "ws://" + addr}})
}

func (g *royaleRun) measureMatch(ctx context.Context, s network.System, kind string, server *gameServer) (c matchCost, err error) {
	players, err := system.RunPlayers(ctx, "taskset", "-c", "1", "node", filepath.Join(s.Packages, "royale-players.mjs"),
		s.Client, server.URL, kind, strconv.Itoa(royalePlayers))
	if err != nil {
		return c, err
	}
	defer func() { err = errors.Join(err, players.Stop()) }()
	errSleep := cluster.Sleep(ctx, royaleWarmUp)
	all, written := server.pids(), server.sum("io", "write_bytes:")
	hosts := slices.DeleteFunc(slices.Clone(all), func(p pid) bool { return !p.isHost() })
	if _, err := players.Take(); err != nil || errSleep != nil {
		return c, errors.Join(errSleep, err)
	}
	used, began := measureCPU(hosts, all), time.Now()
	errSleep = cluster.Sleep(ctx, g.duration)
	cpu, errCPU := used()
	seconds := time.Since(began).Seconds()
	played, err := players.Take()
	if err := errors.Join(errSleep, errCPU, err); err != nil {
		return c, err
	}
	if played.Rows == 0 {
		return c, errors.New("the players have seen nothing")
	}
	ticks, playerSeconds := seconds*royaleTickRate, seconds*royalePlayers
	return matchCost{
		hosts: ms(cpu[0]) / ticks, all: ms(cpu[1]) / ticks, writtenKiB: (server.sum("io", "write_bytes:") - written) / 1024 / seconds,
		received: float64(played.Bytes) / playerSeconds, sent: float64(played.Sent) / playerSeconds,
		states: float64(played.States) / playerSeconds, rows: float64(played.Rows) / float64(played.States),
	}, nil
}

// isHost reports whether a process of serve is a room host.
func (p pid) isHost() bool {
	name, _ := os.ReadFile(fmt.Sprintf("/proc/%d/comm", p)) // one that has exited is none
	return strings.Contains(string(name), "host")
}

func (g *royaleRun) compareWorlds(ctx context.Context) error {
	name, err := g.buildBaseline(ctx)
	if err != nil {
		return err
	}
	if err := g.build(ctx); err != nil {
		return err
	}
	program, err := cluster.Program(ctx, g.programs, "bench/travelers")
	if err != nil {
		return err
	}
	measure := func(ctx context.Context, game string) (figures, error) { return g.measureWorld(ctx, game, program) }
	return g.eachRound(func(round int) error { return g.compareInTurn(ctx, name, round, measure) })
}

// measureWorld plays the world template on a new server, which its players do not fill.
func (g *royaleRun) measureWorld(ctx context.Context, game, travelersProgram string) (all figures, err error) {
	server, err := g.newServer(ctx, game, playSettings{sheds: true})
	if err != nil {
		return nil, err
	}
	defer func() { err = cmp.Or(err, server.discard()) }()
	travel := &wave{program: travelersProgram, bots: travelers, from: worldFrom, until: worldUntil}
	others := &wave{program: g.bots, bots: worldPlayers - travelers, from: worldFrom, until: worldUntil, yields: true}
	var used demand
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return travel.run(ctx, server) })
	group.Go(func() error { return others.run(ctx, server) })
	group.Go(func() error { return used.measure(ctx, server, []*wave{travel, others}, worldFrom, worldUntil) })
	if err := group.Wait(); err != nil {
		return nil, err
	}
	if travel.total.Transfers.Count == 0 {
		return nil, errors.New("the bots have not played")
	}
	all.add("world: players admitted", used.players)
	all.add("- disk writes per player, KiB/s", used.writtenKiB/used.players)
	all.add("- "+cpuFigure, 1e6*used.cores/used.players)
	all.add("- travel, p50, ms", travel.total.Transfers.P50)
	all.add("- travel, p99, ms", travel.total.Transfers.P99)
	return all, nil
}
