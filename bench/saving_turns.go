//go:build linux

package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"
	"golang.org/x/sync/errgroup"

	"github.com/limpet-games/limpet/bench/network"
	"github.com/limpet-games/limpet/bench/system"
	"github.com/limpet-games/limpet/internal/node/supervisor"
	"github.com/limpet-games/limpet/test/harness/cluster"
)

// turnsWarmUp lets Node compile, and a server get over the joins and the first checkpoints.
const turnsWarmUp = 8 * time.Second

// turns is a load of a game of bench/turns.
type turns struct {
	game, durability string
	rooms, rows      int
	changed          int // bytes of each move in a farm, besides its number
	redis            bool
}

func (s *savingRun) turnsOf(game string, redis bool) turns {
	load := turns{game: game, durability: cmp.Or(s.durability, "journal"), rooms: s.tables, rows: s.rows, changed: s.changed, redis: redis}
	switch game {
	case "market":
		load.rooms = s.markets
	case "farm", "colony":
		load.rooms, load.durability = s.farms, cmp.Or(s.durability, "checkpoint")
	}
	return load
}

// moveCost is what a server and its Redis need for a move, with all that they do between moves.
type moveCost struct {
	moves                    float64 // that were measured
	cpu                      float64 // µs
	disk, toRedis, toPlayers float64 // bytes
	p50, p99                 float64 // ms
	memoryKiB                float64 // per room
}

// compareTurns plays on two new servers, which run on CPU 0 at the same time. They take turns to start first.
func (s *savingRun) compareTurns(ctx context.Context, part string, load turns, baseline network.System, round int) (err error) {
	sync, err := timeSmallSyncs(s.dir)
	if err != nil {
		return err
	}
	ours, theirs := &turnsServer{system: s.ours}, &turnsServer{system: baseline}
	both := []*turnsServer{ours, theirs}
	if round%2 == 1 {
		slices.Reverse(both)
	}
	for _, t := range both {
		defer func() { err = cmp.Or(err, t.stop()) }()
		if err := s.startTurns(ctx, t, load.redis); err != nil {
			return err
		}
	}
	if err := onEach(both, func(t *turnsServer) error { return t.fill(ctx, load) }); err != nil {
		return err
	}
	if err := cluster.Sleep(ctx, turnsWarmUp); err != nil {
		return err
	}
	kernelUsed := measureKernelThreads()
	if err := onEach(both, func(t *turnsServer) error { return t.measure(ctx, load, s.duration) }); err != nil {
		return err
	}
	kernel := kernelUsed()
	s.addMoveCosts(part, load, ours.cost, theirs.cost, baseline.Name)
	if load.redis {
		return nil
	}
	if baseline.Client == network.Colyseus { // whose Redis syncs only once a second
		s.add(part+": CPU per move with all kernel threads, µs", ours.cost.cpu+1e6*kernel.Seconds()/ours.cost.moves).by(baseline.Name, theirs.cost.cpu)
	}
	s.add(part+": a move, p50, in syncs of this disk", ours.cost.p50/ms(sync))
	s.add(part+": a sync of this disk, ms", ms(sync))
	return nil
}

func (s *savingRun) addMoveCosts(part string, load turns, ours, theirs moveCost, baseline string) {
	s.progress.line("%s: %.0f µs and %.0f bytes per move, against %.0f and %.0f", part, ours.cpu, ours.disk, theirs.cpu, theirs.disk)
	add := func(name string, a, b float64) { s.add(part+": "+name, a).by(baseline, b) }
	add("disk writes per move, bytes", ours.disk, theirs.disk)
	if load.redis {
		add("bytes to Redis per move", ours.toRedis, theirs.toRedis)
	}
	add("CPU per move, µs", ours.cpu, theirs.cpu)
	add("a move, p50, ms", ours.p50, theirs.p50)
	add("a move, p99, ms", ours.p99, theirs.p99)
	if load.game != "farm" && load.game != "colony" { // those have one player, and too few rooms to outweigh the processes
		add("bytes to players per move", ours.toPlayers, theirs.toPlayers)
		add("memory per room, KiB", ours.memoryKiB, theirs.memoryKiB)
	}
}

// onEach calls f for all servers at the same time.
func onEach(servers []*turnsServer, f func(*turnsServer) error) error {
	var group errgroup.Group
	for _, t := range servers {
		group.Go(func() error {
			if err := f(t); err != nil {
				return fmt.Errorf("%s: %w", t.system.Name, err)
			}
			return nil
		})
	}
	return group.Wait()
}

// turnsServer is one of two servers on a CPU, with its players.
type turnsServer struct {
	system  network.System
	server  *gameServer     // nil until it runs
	players *system.Players // likewise
	cost    moveCost
}

// startTurns starts a server without data. Call its stop even if that fails.
func (s *savingRun) startTurns(ctx context.Context, t *turnsServer, onRedis bool) (err error) {
	if t.system.Client != network.Colyseus {
		settings := s.sideBySide()
		settings.cpus = s.cpus
		settings.redis, settings.args = onRedis, append(settings.args, "--hosts", strconv.Itoa(s.hosts))
		if !onRedis && syncsOnRequest(ctx, t.system.Game) {
			settings.args = append(settings.args, "--sync", "always")
		}
		if t.server, err = s.newServer(ctx, t.system.Game, settings); err != nil {
			t.server = nil // it has stopped
		}
		return err
	}
	dir, errDir := os.MkdirTemp(s.dir, "server-")
	addr, errAddr := new(supervisor.Ports).Free()
	if err := errors.Join(errDir, errAddr); err != nil {
		return err
	}
	t.server = &gameServer{Server: &cluster.Server{URL: "ws://" + addr}, dir: dir}
	if err := t.server.StartRedis(ctx, dir, "taskset", "-c", s.cpus); err != nil {
		return err
	}
	argv := []string{"taskset", "-c", s.cpus, "node", filepath.Join(t.system.Packages, "turns.mjs"), addr, t.server.RedisURL}
	if s.defaultPatches {
		argv = append(argv, "default-patches")
	}
	p, err := cluster.Launch(cluster.Command{Name: t.system.Name, Dir: dir, Argv: argv, Output: os.Stderr})
	if err != nil {
		return err
	}
	t.server.Processes = append(t.server.Processes, p)
	return p.AwaitPort(ctx, addr)
}

// syncsOnRequest reports whether a game is of a release that confirms writes before they are synced, unless it is told not to.
func syncsOnRequest(ctx context.Context, game string) bool {
	help, _ := exec.CommandContext(ctx, game, "serve", "--help").CombinedOutput() // starting it reports any failure
	return bytes.Contains(help, []byte("--sync "))
}

func (t *turnsServer) stop() (err error) {
	if t.players != nil {
		err = t.players.Stop()
	}
	if t.server == nil {
		return err
	}
	if t.system.Client != network.Colyseus {
		return errors.Join(err, t.server.discard())
	}
	for _, p := range slices.Backward(t.server.Processes) {
		p.Signal(syscall.SIGKILL)
	}
	return errors.Join(err, os.RemoveAll(t.server.dir))
}

// fill returns when all players have joined, and begin to move.
func (t *turnsServer) fill(ctx context.Context, load turns) (err error) {
	t.players, err = system.RunPlayers(ctx, "taskset", "-c", "1", "node", filepath.Join(t.system.Packages, "turns-players.mjs"),
		t.system.Client, t.server.URL, load.game, load.durability, strconv.Itoa(load.rooms), strconv.Itoa(load.rows), strconv.Itoa(load.changed))
	return err
}

// measure sets the cost.
func (t *turnsServer) measure(ctx context.Context, load turns, duration time.Duration) error {
	redisBefore, errRedis := t.server.redisInput(ctx)
	written, used := t.server.sum("io", "write_bytes:"), measureCPU(t.server.pids())
	_, errPlayers := t.players.Take()
	if err := errors.Join(errRedis, errPlayers, cluster.Sleep(ctx, duration)); err != nil {
		return err
	}
	played, errPlayers := t.players.Take()
	cpu, errCPU := used()
	written = t.server.sum("io", "write_bytes:") - written
	redisAfter, errRedis := t.server.redisInput(ctx)
	if err := errors.Join(errPlayers, errCPU, errRedis); err != nil {
		return err
	}
	// A room whose move has no result makes no further one, which would look like a lighter load.
	moves := float64(len(played.Latencies))
	if len(played.Latencies) < load.rooms {
		return fmt.Errorf("%d rooms have made only %.0f moves", load.rooms, moves)
	}
	t.cost = moveCost{
		moves: moves, cpu: 1e6 * cpu[0].Seconds() / moves, disk: written / moves, toRedis: (redisAfter - redisBefore) / moves,
		toPlayers: float64(played.Bytes) / moves, p50: percentile(played.Latencies, 50), p99: percentile(played.Latencies, 99),
		memoryKiB: t.server.sum("status", "RssAnon:") / float64(load.rooms),
	}
	return nil
}

// redisInput returns the number of bytes that the server's Redis has received, or 0 if it has none.
func (s *gameServer) redisInput(ctx context.Context) (received float64, err error) {
	if s.RedisURL == "" {
		return 0, nil
	}
	err = s.withRedis(func(c *redis.Client) error {
		info := c.InfoMap(ctx, "stats")
		received, err = strconv.ParseFloat(info.Item("Stats", "total_net_input_bytes"), 64)
		return cmp.Or(info.Err(), err)
	})
	return received, err
}

// withRedis calls f with a client of the server's Redis.
func (s *gameServer) withRedis(f func(*redis.Client) error) error {
	options, err := redis.ParseURL(s.RedisURL)
	if err != nil {
		return err
	}
	client := redis.NewClient(options)
	return errors.Join(f(client), client.Close())
}
