//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/limpet-games/limpet/bench/load"
	"github.com/limpet-games/limpet/bench/network"
)

// movesRun finds the most moves a second that a server sustains on one CPU. Each server has that CPU to itself.
type movesRun struct {
	*savingRun
	players, atOnce int
}

// moveSetup is a server with its store.
type moveSetup struct {
	name   string
	system *network.System
	fsync  string // of its Redis; empty if it has none
}

// moveRate is what a server has sustained.
type moveRate struct {
	saturated float64 // moves a second while all tables move
	some, p99 float64 // the same while only some do, and the time of a move then, in ms
}

// maxGeneratorShare is the share of its CPU above which the load generator may be the limit.
const maxGeneratorShare = 0.9

func movesCommand(r *runner, f *flags) action {
	m := &movesRun{savingRun: &savingRun{gameRun: &gameRun{runner: r}, hosts: 1}}
	r.pin = true
	ours, onRedis := moveSetup{"Limpet", &m.ours, ""}, moveSetup{"Limpet on Redis", &m.ours, "always"}
	always := moveSetup{"Colyseus with appendfsync always", &m.colyseus, "always"}
	parts := map[string][2]moveSetup{
		"always":   {ours, always},
		"everysec": {ours, {"Colyseus with appendfsync everysec", &m.colyseus, "everysec"}},
		"redis":    {onRedis, always},
		"release":  {ours, {"the release", &m.released, ""}},
	}
	only := f.only("parts", []string{"always", "everysec", "redis", "release"})
	f.StringVar(&m.release, "release", "", "version or commit for the part release (default: the last release)")
	f.StringVar(&m.game, "game", "", "executable of bench/turns, in place of building the working tree")
	f.DurationVar(&m.duration, "duration", 8*time.Second, "duration of each measurement")
	f.intVar(&m.tables, "tables", 1000, 1, "number of tables")
	f.intVar(&m.players, "players", 3, 1, "players of a table")
	f.require("players", "at most 4", func() bool { return m.players <= 4 })
	f.intVar(&m.atOnce, "at-once", 100, 1, "moves that are under way in the second measurement")
	return func(ctx context.Context) error {
		if m.game != "" {
			m.ours = network.System{Name: m.game, Game: m.game}
		}
		for _, name := range only() {
			if err := m.buildTurns(parts[name][1].system)(ctx); err != nil {
				return err
			}
		}
		return r.eachRound(func(int) error {
			rates := map[moveSetup]moveRate{} // parts share their setups
			for _, name := range only() {
				if err := m.compareRates(ctx, parts[name], rates); err != nil {
					return err
				}
			}
			return nil
		})
	}
}

// compareRates adds the figures of two setups. It measures those that rates lacks.
func (m *movesRun) compareRates(ctx context.Context, pair [2]moveSetup, rates map[moveSetup]moveRate) (err error) {
	for _, setup := range pair {
		if _, ok := rates[setup]; ok {
			continue
		}
		if rates[setup], err = m.measureRate(ctx, setup); err != nil {
			return fmt.Errorf("%s: %w", setup.name, err)
		}
		m.progress.line("%s: %.0f moves a second", setup.name, rates[setup].saturated)
	}
	ours, theirs := rates[pair[0]], rates[pair[1]]
	add := func(name string, a, b float64) {
		m.add(fmt.Sprintf("%s to %s: %s", pair[0].name, pair[1].name, name), a).by(pair[1].system.Name, b)
	}
	add("moves a second", ours.saturated, theirs.saturated)
	add(fmt.Sprintf("with %d under way", m.atOnce), ours.some, theirs.some)
	add("their p99, ms", ours.p99, theirs.p99)
	return nil
}

// measureRate plays on a new server.
func (m *movesRun) measureRate(ctx context.Context, setup moveSetup) (rate moveRate, err error) {
	t := &turnsServer{system: *setup.system}
	defer func() { err = cmp.Or(err, t.stop()) }()
	if err := m.startTurns(ctx, t, setup.fsync != ""); err != nil {
		return rate, err
	}
	if setup.fsync != "" {
		err = t.server.withRedis(func(c *redis.Client) error { return c.ConfigSet(ctx, "appendfsync", setup.fsync).Err() })
	}
	addr, errAddr := netip.ParseAddrPort(strings.TrimPrefix(t.server.URL, "ws://"))
	if err := errors.Join(err, errAddr); err != nil {
		return rate, err
	}
	var protocol load.Protocol = load.Limpet{Kind: "table-journal", Guest: true}
	if t.system.Client == network.Colyseus {
		protocol = load.Colyseus{Tables: true}
	}
	players, err := load.New(load.Config{
		Protocol: protocol, Addrs: []netip.AddrPort{addr}, Clients: m.tables * m.players, PerRoom: m.players,
		InOrder: true, Joining: 25, Sources: 250,
	})
	if err != nil {
		return rate, err
	}
	defer players.Close()
	if err := players.Join(ctx); err != nil {
		return rate, err
	}
	if err := players.CatchUp(ctx, time.Second); err != nil { // with the states that show the joins
		return rate, err
	}
	_, _, errWarmUp := sustain(ctx, players, min(m.duration, 3*time.Second), m.tables)
	var errAll, errSome error
	rate.saturated, _, errAll = sustain(ctx, players, m.duration, m.tables)
	rate.some, rate.p99, errSome = sustain(ctx, players, m.duration/2, m.atOnce)
	return rate, cmp.Or(errWarmUp, errAll, errSome)
}

// sustain returns the moves a second while some are under way at all times, and their p99 in ms.
func sustain(ctx context.Context, players *load.Loop, d time.Duration, atOnce int) (perSecond, p99 float64, err error) {
	used, began := measureCPU([]pid{pid(os.Getpid())}), time.Now()
	played, errPlay := players.TakeTurns(ctx, d, atOnce)
	cpu, errCPU := used()
	if err := cmp.Or(errPlay, errCPU); err != nil {
		return 0, 0, err
	}
	if share := cpu[0].Seconds() / time.Since(began).Seconds(); share > maxGeneratorShare {
		return 0, 0, fmt.Errorf("the load generator has used %.0f%% of its CPU, so it may be the limit", 100*share)
	}
	return float64(played.Input.TotalCount()) / played.For.Seconds(), ms(time.Duration(played.Input.ValueAtQuantile(99))), nil
}
