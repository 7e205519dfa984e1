//go:build linux

package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/limpet-games/limpet/bench/rooms"
	api "github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/leaderboard"
	"github.com/limpet-games/limpet/test/harness/cluster"
)

const (
	// boardRound includes a checkpoint of every shard.
	boardRound = api.JournalCheckpoints
	// Throughput is measured with so many rooms, each with so many calls in flight.
	scoringRooms, scoresInFlight, ranksInFlight = 16, 256, 16
)

// boardRun measures a leaderboard on one host that uses one core.
type boardRun struct {
	*runner
	cluster *cluster.Cluster
	players int
}

// boardCost is the result of one run of calls.
type boardCost struct {
	calls     int
	took      []time.Duration
	cpu, wall time.Duration // the CPU time is that of the host and Redis
}

func leaderboardCommand(r *runner, f *flags) action {
	var players int
	f.rangeVar(&players, "players", 1_000_000, 10_000, 1_100_000, "players on the board; the baseline has a tenth")
	return func(ctx context.Context) error {
		large, small := &boardRun{runner: r, players: players}, &boardRun{runner: r, players: players / 10}
		if err := inOrder(ctx, large.start, small.start); err != nil {
			return err
		}
		fromRoom := func(b *boardRun, ctx context.Context, run rooms.BoardRun) (boardCost, error) {
			return b.run(ctx, 1, run)
		}
		return r.eachRound(func(int) error {
			return cmp.Or(
				large.compare(ctx, small, "a score update", fromRoom, rooms.BoardRun{Every: 10 * time.Millisecond}),
				large.compare(ctx, small, "a player's rank", fromRoom, rooms.BoardRun{Every: 50 * time.Millisecond, Ranks: true}),
				large.compare(ctx, small, "a rank from an HTTP route", (*boardRun).read, rooms.BoardRun{Every: 50 * time.Millisecond}),
				large.throughput(ctx, "score updates", rooms.BoardRun{Window: scoresInFlight}),
				large.throughput(ctx, "ranks", rooms.BoardRun{Window: ranksInFlight, Ranks: true}), large.deletion(ctx))
		})
	}
}

// start starts a cluster, and fills its board.
func (b *boardRun) start(ctx context.Context) (err error) {
	b.progress.line("filling a board with %d players", b.players)
	cfg := cluster.Config{Hosts: 1, Gateways: 1, Env: []string{"GOMAXPROCS=1"}, Host: []string{"--log-level", "warn"}}
	if b.cluster, err = b.startCluster(ctx, "leaderboard", cfg); err != nil {
		return err
	}
	if err := b.fill(ctx); err != nil {
		return err
	}
	for n := range scoringRooms {
		if err := b.cluster.Create(ctx, fmt.Sprint("game/", n)); err != nil {
			return err
		}
	}
	_, err = b.run(ctx, 1, rooms.BoardRun{Every: 50 * time.Millisecond, Ranks: true}) // the shards build their indexes
	return err
}

// fill adds the players to the empty board.
func (b *boardRun) fill(ctx context.Context) error {
	steps, last := map[string][]int{}, map[string]int{}
	for n := range b.players {
		shard := rooms.Board.Shard(rooms.BoardUser(n))
		steps[shard], last[shard] = append(steps[shard], n-last[shard]), n
	}
	for shard, steps := range steps {
		if err := b.command(ctx, shard, rooms.Fill{Steps: steps}, nil); err != nil {
			return err
		}
	}
	return nil
}

func (b *boardRun) command(ctx context.Context, room string, command, response any) error {
	data, err := api.Encode(command)
	if err != nil {
		return err
	}
	return b.cluster.Command(ctx, room, json.RawMessage(data), response)
}

// run makes so many rooms call the board for a round.
func (b *boardRun) run(ctx context.Context, senders int, run rooms.BoardRun) (c boardCost, err error) {
	run.Players, run.For = b.players, boardRound
	used, began := measureCPU([]*cluster.Process{b.cluster.Redis, b.cluster.Hosts[0]}), time.Now()
	for n := 0; n < senders && err == nil; n++ {
		err = b.command(ctx, fmt.Sprint("game/", n), run, nil)
	}
	err = cmp.Or(err, cluster.Sleep(ctx, boardRound))
	for n := 0; n < senders && err == nil; n++ {
		var s rooms.BoardStatus
		err = poll(ctx, 20*time.Millisecond, func() (bool, error) {
			err := b.command(ctx, fmt.Sprint("game/", n), rooms.BoardRun{}, &s)
			return !s.Running, err
		})
		if c.calls, c.took = c.calls+s.Done, append(c.took, s.Took...); s.Err != "" {
			err = errors.New(s.Err)
		}
	}
	cpu, errCPU := used()
	c.cpu, c.wall = cpu[0], time.Since(began)
	return c, cmp.Or(err, errCPU)
}

// read asks an HTTP route for ranks, for a round.
func (b *boardRun) read(ctx context.Context, run rooms.BoardRun) (c boardCost, err error) {
	used := measureCPU([]*cluster.Process{b.cluster.Redis, b.cluster.Hosts[0]})
	for ; c.calls < int(boardRound/run.Every); c.calls++ {
		began := time.Now()
		resp, err := http.Get(strings.Replace(b.cluster.URLs()[0], "ws", "http", 1) + "/rank/" + rooms.BoardUser(rand.IntN(b.players)))
		if err != nil {
			return c, err
		}
		text, err := io.ReadAll(resp.Body)
		if err := cmp.Or(err, resp.Body.Close()); err != nil || resp.StatusCode != http.StatusOK {
			return c, cmp.Or(err, fmt.Errorf("%s: %s", resp.Status, text))
		}
		c.took = append(c.took, time.Since(began))
		if err := cluster.Sleep(ctx, run.Every-time.Since(began)); err != nil {
			return c, err
		}
	}
	cpu, err := used()
	c.cpu = cpu[0]
	return c, err
}

// compare measures calls at a steady rate, on this board and on a smaller one.
func (b *boardRun) compare(ctx context.Context, small *boardRun, what string,
	measure func(*boardRun, context.Context, rooms.BoardRun) (boardCost, error), run rooms.BoardRun) error {
	mine, err := measure(b, ctx, run)
	if err != nil {
		return err
	}
	other, err := measure(small, ctx, run)
	if err != nil {
		return err
	}
	beside := fmt.Sprintf("%d players", small.players)
	b.add(fmt.Sprintf("%s among %d, %d per second: p99, ms", what, b.players, time.Second/run.Every), ms(percentile(mine.took, 99))).
		by(beside, ms(percentile(other.took, 99)))
	b.add("- "+what+": p50, ms", ms(percentile(mine.took, 50))).by(beside, ms(percentile(other.took, 50)))
	b.add("- "+what+": ms of CPU, with Redis", ms(mine.cpu)/float64(mine.calls)).by(beside, ms(other.cpu)/float64(other.calls))
	return nil
}

func (b *boardRun) throughput(ctx context.Context, what string, run rooms.BoardRun) error {
	c, err := b.run(ctx, scoringRooms, run)
	if err != nil {
		return err
	}
	b.add(fmt.Sprintf("%s per second, from %d rooms", what, scoringRooms), float64(c.calls)/c.wall.Seconds())
	b.add("- "+what+" per second of CPU, with Redis", float64(c.calls)/c.cpu.Seconds())
	return nil
}

// deletion removes a player from the board as the deletion of a user does, and then puts it back.
func (b *boardRun) deletion(ctx context.Context) error {
	user, began := rooms.BoardUser(0), time.Now()
	var all errgroup.Group
	for _, k := range rooms.Board.Kinds() {
		for _, name := range k.Names {
			all.Go(func() error { return b.command(ctx, k.Name+"/"+name, api.UserDeleted{User: user}, nil) })
		}
	}
	if err := all.Wait(); err != nil {
		return err
	}
	b.add("deleting a user from the board: ms", ms(time.Since(began)))
	return cmp.Or(b.command(ctx, rooms.Board.Room(), leaderboard.Readmit{User: user}, nil),
		b.command(ctx, rooms.Board.Room(), leaderboard.Score{User: user}, nil))
}
