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

// movesRun finds the most moves a second that a server sustains on one CPU. Two servers take turns every second, because a
// machine's speed drifts.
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

// maxGeneratorShare is the share of its CPU above which the load generator may be the limit.
const maxGeneratorShare = 0.9

func movesCommand(r *runner, f *flags) action {
	m := &movesRun{savingRun: &savingRun{gameRun: &gameRun{runner: r}, hosts: 1, cpus: "0"}}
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
			for _, name := range only() {
				if err := m.compare(ctx, parts[name]); err != nil {
					return fmt.Errorf("%s: %w", name, err)
				}
			}
			return nil
		})
	}
}

// compare adds the figures of two new servers.
func (m *movesRun) compare(ctx context.Context, pair [2]moveSetup) (err error) {
	var players [2]*load.Loop
	var servers [2]turnsServer
	for i, setup := range pair {
		servers[i].system = *setup.system
		defer func() { err = cmp.Or(err, servers[i].stop()) }()
		if players[i], err = m.seat(ctx, &servers[i], setup.fsync); err != nil {
			return fmt.Errorf("%s: %w", setup.name, err)
		}
		defer players[i].Close()
	}
	_, errWarmUp := sustain(ctx, players, min(m.duration, 3*time.Second), m.tables)
	all, errAll := sustain(ctx, players, m.duration, m.tables)
	some, errSome := sustain(ctx, players, m.duration/2, m.atOnce)
	if err := cmp.Or(errWarmUp, errAll, errSome); err != nil {
		return err
	}
	add := func(name string, of [2]load.Stats, value func(load.Stats) float64) {
		m.add(fmt.Sprintf("%s to %s: %s", pair[0].name, pair[1].name, name), value(of[0])).by(pair[1].system.Name, value(of[1]))
	}
	perSecond := func(s load.Stats) float64 { return float64(s.Input.TotalCount()) / s.For.Seconds() }
	add("moves a second", all, perSecond)
	add(fmt.Sprintf("with %d under way", m.atOnce), some, perSecond)
	add("their p99, ms", some, func(s load.Stats) float64 { return ms(time.Duration(s.Input.ValueAtQuantile(99))) })
	return nil
}

// seat starts a server, and fills its tables. Call the server's stop even if that fails.
func (m *movesRun) seat(ctx context.Context, t *turnsServer, fsync string) (_ *load.Loop, err error) {
	if err := m.startTurns(ctx, t, fsync != ""); err != nil {
		return nil, err
	}
	if fsync != "" {
		err = t.server.withRedis(func(c *redis.Client) error { return c.ConfigSet(ctx, "appendfsync", fsync).Err() })
	}
	addr, errAddr := netip.ParseAddrPort(strings.TrimPrefix(t.server.URL, "ws://"))
	if err := errors.Join(err, errAddr); err != nil {
		return nil, err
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
		return nil, err
	}
	if err = players.Join(ctx); err == nil {
		err = players.CatchUp(ctx, time.Second) // with the states that show the joins
	}
	if err != nil {
		players.Close()
		return nil, err
	}
	return players, nil
}

// sustain plays on each server for d, with so many moves under way at all times.
func sustain(ctx context.Context, players [2]*load.Loop, d time.Duration, atOnce int) (sums [2]load.Stats, err error) {
	for left := d; left > 0; left -= time.Second {
		for i, p := range players {
			used := measureCPU([]pid{pid(os.Getpid())})
			played, errPlay := p.TakeTurns(ctx, min(left, time.Second), atOnce)
			cpu, errCPU := used()
			if err := cmp.Or(errPlay, errCPU); err != nil {
				return sums, err
			}
			if share := cpu[0].Seconds() / played.For.Seconds(); share > maxGeneratorShare {
				return sums, fmt.Errorf("the load generator has used %.0f%% of its CPU, so it may be the limit", 100*share)
			}
			if sums[i].Input != nil {
				played.For += sums[i].For
				played.Input.Merge(sums[i].Input)
			}
			sums[i] = played
		}
	}
	return sums, nil
}
