//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/internal/base/botproto"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/wire"
)

// recoveryRun measures what syncs and remote backups cost the world template, and what they save. Its servers take turns on
// CPU 0, because one would add to the latency of another.
type recoveryRun struct {
	storedGame
	checkFor time.Duration // see -check
	redis    bool          // see -redis
	storage  *cluster.S3
	key      remote.Key
}

func recoveryCommand(r *runner, f *flags) action {
	g := &recoveryRun{storedGame: storedGame{gameRun: &gameRun{runner: r, duration: 2 * time.Second}}}
	f.StringVar(&g.game, "game", "", "executable of the template, in place of building it")
	f.intVar(&g.from, "players", 1500, 10, "players")
	f.intVar(&g.rooms, "rooms", 100_000, 100, "stored profiles; one server has ten times as many")
	f.DurationVar(&g.checkFor, "check", 0, "measure only the daily check of the backup, with this much play")
	f.BoolVar(&g.redis, "redis", false, "measure only the backups of a cluster on Redis")
	f.require("players", "at most 4000", func() bool { return g.from <= 4000 }) // they must join within a backup's interval
	return func(ctx context.Context) (err error) {
		if g.key, err = remote.NewKey(); err != nil {
			return err
		}
		if g.storage, err = cluster.LaunchS3(ctx, g.dir, "taskset", "-c", "1"); err != nil {
			return err
		}
		defer g.storage.Signal(syscall.SIGKILL)
		if g.checkFor > 0 {
			g.rooms /= checkFactor
		}
		if err := inOrder(ctx, g.build, g.fill); err != nil {
			return err
		}
		if g.redis {
			return r.eachRound(func(int) error { return g.compareOnRedis(ctx) })
		}
		if g.checkFor > 0 {
			return r.eachRound(func(int) error { return g.compareCheck(ctx) })
		}
		return r.eachRound(func(int) error { return inOrder(ctx, r.powerCut, g.compare) })
	}
}

// recoverySetup describes one server.
type recoverySetup struct {
	name     string
	factor   int // of the stored profiles
	remote   bool
	duration time.Duration // of the measurement
}

// recoveryCost is what a server has used while its bots played.
type recoveryCost struct {
	all, gateway float64 // cores
	latencyMS    float64 // p99
	memoryMB     float64 // the peak of its processes' private memory

	backup    api.RemoteBackups
	backupCPU time.Duration // of the process that makes it
	exposure  time.Duration // the age of the previous backup when this one had arrived
}

func (g *recoveryRun) compare(ctx context.Context) error {
	untilBackup := remote.Interval - time.Duration(g.from)*time.Second/joinsPerSecond
	setups := []recoverySetup{
		{name: "plain", factor: 1, duration: 20 * time.Second},
		{name: "remote", factor: 1, remote: true, duration: remote.Interval},
		{name: "large", factor: 10, remote: true, duration: untilBackup},
	}
	defer func() { _ = os.RemoveAll(filepath.Join(g.dir, "servers")) }() // or the runner does
	if err := g.prepareAll(ctx, setups); err != nil {
		return err
	}
	costs := make([]recoveryCost, len(setups))
	for i, setup := range setups {
		if err := g.play(ctx, setup, &costs[i]); err != nil {
			return fmt.Errorf("%s: %w", setup.name, err)
		}
	}
	plain, small, large := costs[0], costs[1], costs[2]
	g.add("lost with the machine at worst, s", small.exposure.Seconds())
	g.addCost("remote backups", small, plain)
	name, fewer := fmt.Sprintf("a minute's backup with %d profiles: ", 10*g.rooms), fmt.Sprint(g.rooms, " profiles")
	g.add(name+"ms", float64(large.backup.LastTookMS)).by(fewer, float64(small.backup.LastTookMS))
	g.add(name+"CPU, ms", ms(large.backupCPU)).by(fewer, ms(small.backupCPU))
	g.add(name+"KiB", float64(large.backup.LastBytes)/1024).by(fewer, float64(small.backup.LastBytes)/1024)
	return g.restore(ctx, setups[1])
}

func (g *recoveryRun) addCost(name string, with, without recoveryCost) {
	g.add(name+": share of the CPU, %", 100*with.all).by("without", 100*without.all)
	// The gateway does the same work in both, so this ratio does not depend on the machine's speed at the time.
	g.add(name+": CPU time, as a multiple of the gateway's", with.all/with.gateway).by("without", without.all/without.gateway)
	g.add(name+": p99 of input to state, ms", with.latencyMS).by("without", without.latencyMS)
	g.add(name+": peak memory, MB", with.memoryMB).by("without", without.memoryMB)
}

func (g *recoveryRun) dirOf(name string) string { return filepath.Join(g.dir, "servers", name) }

func (g *recoveryRun) play(ctx context.Context, setup recoverySetup, c *recoveryCost) (err error) {
	g.progress.line("playing on the server %q", setup.name)
	args := []string{"--backup-every", "0"}
	if setup.remote {
		args = append(args, "--backup-to", g.storage.URL(setup.name))
	}
	server, err := serveGame(ctx, g.dirOf(setup.name), g.game, playSettings{args: args})
	if err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, server.discard()) }()
	if !setup.remote {
		return g.measureCost(ctx, server, setup.duration, c)
	}
	if err := g.checkBackup(ctx, server); err != nil { // it would run during the measurement
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 5*remote.Interval)
	defer cancel()
	first, err := cluster.AwaitRemoteBackup(ctx, server.Data, time.Now())
	if err != nil {
		return err
	}
	backedUp := make(chan error, 1)
	go func() { backedUp <- measureBackup(ctx, server, first, c) }()
	return errors.Join(g.measureCost(ctx, server, setup.duration, c), <-backedUp)
}

// measureBackup measures the backup after first.
func measureBackup(ctx context.Context, server *gameServer, first api.RemoteBackups, c *recoveryCost) (err error) {
	if err := cluster.Sleep(ctx, time.Until(first.Last.Add(remote.Interval-2*time.Second))); err != nil {
		return err
	}
	used := measureCPU(server.Processes)
	if c.backup, err = cluster.AwaitRemoteBackup(ctx, server.Data, first.Last); err != nil {
		return err
	}
	cpu, err := used()
	c.backupCPU, c.exposure = cpu[0], time.Since(first.Last)
	return err
}

func (g *recoveryRun) measureCost(ctx context.Context, server *gameServer, duration time.Duration, c *recoveryCost) error {
	all := server.pids()
	var gateway []pid
	for _, p := range all {
		if name, _ := os.ReadFile(fmt.Sprintf("/proc/%d/comm", p)); string(name) == "gateway\n" {
			gateway = append(gateway, p)
		}
	}
	if gateway == nil {
		return errors.New("the gateway is not running")
	}
	var used func() ([]time.Duration, error)
	var began time.Time
	playing := 0
	err := server.runBots(ctx, g.bots, g.from, duration, func(r botproto.Report) error {
		switch {
		case r.Done:
			c.latencyMS = r.Total.Latency.P99
		case r.Settled && used == nil:
			used, began = measureCPU(all, gateway), time.Now()
		case r.Settled:
			cpu, err := used()
			seconds := time.Since(began).Seconds()
			playing, c.all, c.gateway = r.Playing, cpu[0].Seconds()/seconds, cpu[1].Seconds()/seconds
			memoryMB := 0.0
			for _, p := range all {
				memoryMB += float64(p.field("status", "RssAnon:")) * 1024 / 1e6
			}
			c.memoryMB = max(c.memoryMB, memoryMB)
			return err
		}
		return nil
	})
	g.addMissingBots(playing)
	return err
}

// addMissingBots reports it if clearly fewer bots than requested were playing at the end.
func (g *recoveryRun) addMissingBots(playing int) {
	if playing < g.from*99/100 {
		g.add("bots that did not play to the end", float64(g.from-playing))
	}
}

// restore measures the two commands on an empty machine, until a player has joined.
func (g *recoveryRun) restore(ctx context.Context, from recoverySetup) (err error) {
	dir, began := g.dirOf("restored"), time.Now()
	_, err = cluster.Output(ctx, ".", "taskset", "-c", "0", g.game, "restore", g.storage.URL(from.name), "--backup-key", g.key.Text(),
		"--data", filepath.Join(dir, "data"))
	if err != nil {
		return err
	}
	restored := time.Since(began)
	server, err := serveGame(ctx, dir, g.game, playSettings{args: []string{"--backup-to", "off"}})
	if err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, server.discard()) }()
	player, err := client.Dial(ctx, client.Config{URLs: []string{server.URL}, Guest: client.NewGuest})
	if err != nil {
		return err
	}
	defer player.Close()
	err = server.Processes[0].Await(ctx, func(ctx context.Context) error {
		_, err := player.Find(ctx, "profile", wire.Filter{}, nil)
		return err
	})
	g.add("from an empty machine to playing, s", time.Since(began).Seconds())
	g.add("- of which restore, s", restored.Seconds())
	return err
}
