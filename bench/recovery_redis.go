//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/limpet-games/limpet/internal/base/botproto"
	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
	"github.com/limpet-games/limpet/test/harness/cluster"
)

const (
	// takeoverPlay is how long bots play after the death of the host that backs up. It covers the full copy of its successor.
	takeoverPlay = 90 * time.Second
	// backupsWithin limits each wait for the hosts' backups.
	backupsWithin = 10 * time.Minute
)

// compareOnRedis measures the backups of a cluster. In each measurement one host has all players, and makes the backups too.
func (g *recoveryRun) compareOnRedis(ctx context.Context) error {
	defer func() {
		_, _ = os.RemoveAll(filepath.Join(g.dir, "servers")), os.RemoveAll(filepath.Join(g.storage.Files, "cluster"))
	}() // or the runner does
	model := filepath.Join(g.dir, fmt.Sprint(g.rooms), "data", datadir.Store)
	var without float64
	err := g.onRedis(ctx, "plain", model, nil, func(c *cluster.Cluster) (err error) {
		if _, err := cluster.Drain(ctx, c.Hosts[1], "host-1", nil); err != nil {
			return err
		}
		without, err = g.playOn(ctx, c, remote.Interval, func() {})
		return err
	})
	if err != nil {
		return err
	}
	flags := []string{"--backup-to", g.storage.URL("cluster"), "--backup-key", g.key.Text(), "--backup-dir", g.dirOf("remote")}
	return g.onRedis(ctx, "remote", model, flags, func(c *cluster.Cluster) error {
		if err := g.measureHosts(ctx, c, without); err != nil {
			return err
		}
		if _, err := cluster.Output(ctx, ".", "redis-cli", "-u", c.RedisURL(), "flushall"); err != nil {
			return err
		}
		began := time.Now()
		_, err := cluster.Output(ctx, ".", "taskset", "-c", "0", g.game, "restore", flags[1], flags[2], flags[3], "--rooms-only", "--redis", cluster.StoreURL(c.RedisURL()))
		g.add("restore of a lost Redis under running hosts, s", time.Since(began).Seconds())
		return err
	})
}

// onRedis copies a SQLite store to a new Redis, and calls f while two hosts run on that. Redis shares CPU 1 with the bots.
func (g *recoveryRun) onRedis(ctx context.Context, name, store string, flags []string, f func(*cluster.Cluster) error) error {
	g.progress.line("starting the cluster %q", name)
	dir, ip := g.dirOf(name), cluster.NewLoopback().Addr(cluster.NodeRedis)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	redis, err := cluster.LaunchRedis(ctx, dir, ip, "taskset", "-c", "1")
	if err != nil {
		return err
	}
	defer redis.Signal(syscall.SIGKILL)
	url := "redis://" + ip
	if _, err := cluster.Output(ctx, ".", g.game, "restore", store, "--redis", url); err != nil {
		return err
	}
	c, err := cluster.StartGame(ctx, g.game, cluster.Config{
		Dir: dir, Hosts: 2, NoRedis: true, RedisURL: url, Host: flags, Prefix: []string{"taskset", "-c", "0"},
	})
	if err != nil {
		return err
	}
	return errors.Join(f(c), c.Stop())
}

// playOn returns the players' p99 in milliseconds. It calls settled once they have all arrived.
func (g *recoveryRun) playOn(ctx context.Context, c *cluster.Cluster, duration time.Duration, settled func()) (p99 float64, err error) {
	hasSettled, playing := false, 0
	err = (&gameServer{Server: c.AsServer()}).runBots(ctx, g.bots, g.from, duration, func(r botproto.Report) error {
		switch {
		case r.Done:
			p99 = r.Total.Latency.P99
		case r.Settled && !hasSettled:
			hasSettled = true
			settled()
		default:
			playing = r.Playing
		}
		return nil
	})
	g.addMissingBots(playing)
	return p99, err
}

// arrival is the completion of a backup.
type arrival struct {
	api.RemoteBackups
	at  time.Time
	err error
}

// nextBackup waits for a backup of an instant after t.
func nextBackup(ctx context.Context, host *cluster.Process, t time.Time) arrival {
	ctx, cancel := context.WithTimeout(ctx, backupsWithin)
	defer cancel()
	status, err := host.AwaitBackups(ctx, func(b api.RemoteBackups) bool { return b.Last.After(t) })
	return arrival{status, time.Now(), err}
}

// awaitCheck waits for the end of a check that has passed after t. It has a benchmark of its own.
func awaitCheck(ctx context.Context, host *cluster.Process, t time.Time) (api.RemoteBackups, error) {
	ctx, cancel := context.WithTimeout(ctx, backupsWithin)
	defer cancel()
	return host.AwaitBackups(ctx, func(b api.RemoteBackups) bool { return b.Check != nil && b.Check.Passed.After(t) })
}

func (g *recoveryRun) measureHosts(ctx context.Context, c *cluster.Cluster, without float64) error {
	first, err := awaitCheck(ctx, c.Hosts[0], time.Time{})
	if err != nil {
		return err
	}
	leader, others := c.HostNamed(first.Host)
	host := others[0]
	if _, err := cluster.Drain(ctx, host, first.Host, nil); err != nil { // so that its death disturbs no player
		return err
	}

	g.progress.line("killing the host that backs up")
	var killed time.Time
	arrived := make(chan arrival, 1)
	p99, err := g.playOn(ctx, c, takeoverPlay, func() {
		killed = time.Now()
		leader.Signal(syscall.SIGKILL)
		go func() { arrived <- nextBackup(ctx, host, killed) }()
	})
	if err != nil || killed.IsZero() {
		return errors.Join(err, errors.New("the bots have not settled"))
	}
	successor := <-arrived
	if _, err := awaitCheck(ctx, host, killed); err != nil || successor.err != nil {
		return errors.Join(successor.err, err)
	}

	g.progress.line("playing through a minute's backup")
	var previous, next arrival
	steady, err := g.playOn(ctx, c, remote.Interval, func() {
		previous = nextBackup(ctx, host, time.Time{})
		go func() { arrived <- nextBackup(ctx, host, previous.Last) }()
	})
	if err != nil || previous.at.IsZero() {
		return errors.Join(err, errors.New("the bots have not settled"))
	}
	if next = <-arrived; next.err != nil {
		return next.err
	}
	g.add("lost with Redis at worst, s", next.at.Sub(previous.Last).Seconds())
	// The host may die just before a backup is complete.
	g.add("- if the host that backs up has just died, s", (next.at.Sub(previous.Last) + successor.at.Sub(killed)).Seconds())
	g.add("remote backups: p99 of input to state, ms", steady).by("without", without)
	g.add("- while a new host copies all of Redis, ms", p99).by("without", without)
	g.add("a minute's backup: ms", float64(next.LastTookMS))
	g.add("a minute's backup: KiB", float64(next.LastBytes)/1024)
	for _, a := range []arrival{successor, next} {
		if a.NoInstant != "" {
			g.add("a backup was not of one instant: "+a.NoInstant, 1)
		}
	}
	return nil
}
