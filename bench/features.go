//go:build linux

package main

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/limpet-games/limpet/bench/rooms"
	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/internal/ops/api"
	game "github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/leaderboard"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/wire"
)

const (
	fewRooms, fewPlayers = 20, 1000
	callsPerFeature      = 100
	timePerFeature       = time.Second // if that ends first
	// featurePause keeps a call from sharing the writes of the one before it.
	featurePause   = 3 * time.Millisecond
	joiners, joins = 200, 4000
)

// featureRun is a host on SQLite and a gateway, with default settings, and a player at a table and at the leaderboard.
type featureRun struct {
	boardRun
	cli          string
	rooms        int
	entered      int // tables, so far
	table, board *client.Room
}

// feature makes one call.
type feature func(*featureRun, context.Context) error

// featureCost is the cost of a call: the median of its time, and the means of the rest.
type featureCost struct{ ms, cpuMS, writtenKiB float64 }

func featuresCommand(r *runner, f *flags) action {
	large, small := &featureRun{boardRun: boardRun{runner: r}}, &featureRun{boardRun: boardRun{runner: r, players: fewPlayers}, rooms: fewRooms}
	f.intVar(&large.rooms, "rooms", 5000, joins/joinsPerTable, "live rooms; the baseline has 20")
	f.rangeVar(&large.players, "players", 100_000, fewPlayers, 1_100_000, "players on the leaderboard; the baseline has 1,000")
	return func(ctx context.Context) (err error) {
		if small.cli, err = r.buildCLI(ctx); err != nil {
			return err
		}
		large.cli = small.cli
		if err := inOrder(ctx, small.start, large.start); err != nil {
			return err
		}
		err = r.eachRound(func(int) error {
			return inOrder(ctx, small.compareWithRequest, large.compareWithRequest,
				func(ctx context.Context) error { return large.compareSizes(ctx, small) })
		})
		if err != nil {
			return err
		}
		return large.joinAll(ctx)
	}
}

func (f *featureRun) start(ctx context.Context) (err error) {
	f.progress.line("creating %d rooms, and a board with %d players", f.rooms, f.players)
	cfg := cluster.Config{Hosts: 1, Gateways: 1, Data: filepath.Join(f.dir, fmt.Sprint("features-", f.rooms)), NoRedis: true,
		Host: []string{"--log-level", "warn"}, Edge: []string{"--log-level", "warn"}, Env: []string{fmt.Sprint(rooms.ItemsVariable, "=", f.rooms)}}
	if f.cluster, err = f.startCluster(ctx, "features", cfg); err != nil {
		return err
	}
	if err = f.fill(ctx); err != nil {
		return err
	}
	err = inParallel(ctx, f.rooms, func(ctx context.Context, n int) error {
		c, err := f.dial(ctx)
		if err != nil {
			return err
		}
		defer c.Close()
		room, err := c.Join(ctx, wire.ModeJoinOrCreate, "table", fmt.Sprint(n), nil)
		if err != nil {
			return err
		}
		return room.Leave(ctx) // or its seat would expire during the measurement
	})
	if err != nil {
		return err
	}
	player, err := f.dial(ctx)
	if err != nil {
		return err
	}
	f.started = append(f.started, player.Close)
	if f.table, err = player.Join(ctx, wire.ModeJoinOrCreate, "table", "own", nil); err != nil {
		return err
	}
	f.board, err = player.Join(ctx, wire.ModeJoin, "board", "main", nil)
	return err
}

func (f *featureRun) dial(ctx context.Context) (*client.Client, error) {
	return client.Dial(ctx, client.Config{URLs: f.cluster.URLs()})
}

// inParallel makes so many calls, as many at a time as there are joiners.
func inParallel(ctx context.Context, calls int, call func(ctx context.Context, n int) error) error {
	var all errgroup.Group
	var next atomic.Int64
	for range joiners {
		all.Go(func() (err error) {
			for n := int(next.Add(1)); n <= calls && err == nil; n = int(next.Add(1)) {
				err = call(ctx, n-1)
			}
			return err
		})
	}
	return all.Wait()
}

// measure calls a feature repeatedly.
func (f *featureRun) measure(ctx context.Context, call feature) (c featureCost, err error) {
	if err := call(f, ctx); err != nil { // it may load rooms
		return c, err
	}
	host := pid(f.cluster.Hosts[0].Pid())
	used, written := measureCPU([]pid{host, pid(f.cluster.Gateways[0].Pid())}), host.field("io", "write_bytes:")
	var took []time.Duration
	for end := time.Now().Add(timePerFeature); len(took) < callsPerFeature && time.Now().Before(end); {
		began := time.Now()
		err := call(f, ctx)
		took = append(took, time.Since(began))
		if err := cmp.Or(err, cluster.Sleep(ctx, featurePause)); err != nil {
			return c, err
		}
	}
	cpu, err := used()
	written = host.field("io", "write_bytes:") - written
	calls := float64(len(took))
	return featureCost{ms(percentile(took, 50)), ms(cpu[0]) / calls, float64(written) / 1024 / calls}, err
}

// compareWithRequest compares the features that involve other rooms or the store with a request that changes its room.
func (f *featureRun) compareWithRequest(ctx context.Context) error {
	for _, row := range []struct {
		name string
		call feature
	}{
		{"a rank", (*featureRun).rank}, {"a score", (*featureRun).score}, {"a task", (*featureRun).work},
		{"a backend's command", (*featureRun).moveByCommand}, {"a ban of an unknown user", (*featureRun).banStranger},
		{"a request that reads a table", (*featureRun).buy}, {"a forwarded request", (*featureRun).pass},
		{"a join and a leave", (*featureRun).visit}, {"a new room with a code, a join and a leave", (*featureRun).create},
	} {
		base, errBase := f.measure(ctx, (*featureRun).move)
		c, err := f.measure(ctx, row.call)
		if err := cmp.Or(errBase, err); err != nil {
			return fmt.Errorf("%s: %w", row.name, err)
		}
		name := fmt.Sprintf("%s, %d players", row.name, f.players)
		f.add(name+": p50, ms", c.ms).by("a request", base.ms)
		f.add("- "+name+": ms of CPU", c.cpuMS).by("a request", base.cpuMS)
		f.add("- "+name+": KiB written", c.writtenKiB).by("a request", base.writtenKiB)
	}
	return nil
}

// compareSizes compares the features whose cost may grow with the number of rooms.
func (f *featureRun) compareSizes(ctx context.Context, small *featureRun) error {
	for _, row := range []struct {
		name string
		call feature
	}{
		{"a connection and a lobby's page of 20", (*featureRun).browse}, {"a backend's page of 20", get("/api/v1/rooms?kind=table&limit=20")},
		{"a spectator's connection and join", (*featureRun).spectate}, {"health", get("/v1/health")}, {"status", get("/v1/status")},
		{"the cluster with 20 rooms", get("/v1/cluster?rooms=20")}, {"a room", get("/v1/room?room=table/own")},
		{"a player", get("/v1/player?user=nobody")}, {"the history", get("/v1/history?room=table/own")},
		{"the fleet", get("/v1/fleet")}, {"the leaderboards", get("/v1/leaderboards")}, {"metrics", (*featureRun).scrape},
		{"limpet ps", limpet("ps")}, {"limpet room", limpet("room", "table/own")}, {"limpet query", limpet("query", "count by kind")},
		{"limpet saved, of one room", limpet("saved", "table/own")}, {"limpet data export, of one room", limpet("data", "export", "table/own")},
		{"limpet data changes", limpet("data", "changes")}, {"limpet data set and undo", (*featureRun).editAndUndo},
		{"limpet data set of a table, with a row per room", (*featureRun).editTable},
		{"limpet data export-user", limpet("data", "export-user", rooms.BoardUser(1))},
	} {
		base, errBase := small.measure(ctx, row.call)
		c, err := f.measure(ctx, row.call)
		if err := cmp.Or(errBase, err); err != nil {
			return fmt.Errorf("%s: %w", row.name, err)
		}
		f.add(fmt.Sprintf("%s, among %d rooms: p50, ms", row.name, f.rooms), c.ms).by("20 rooms", base.ms)
	}
	return nil
}

const joinsPerTable = 4

// joinAll lets many players connect and join at once.
func (f *featureRun) joinAll(ctx context.Context) error {
	clients, began := make([]*client.Client, joins), time.Now()
	used := measureCPU([]*cluster.Process{f.cluster.Hosts[0], f.cluster.Gateways[0]})
	err := inParallel(ctx, joins, func(ctx context.Context, n int) (err error) {
		if clients[n], err = f.dial(ctx); err == nil {
			_, err = clients[n].Join(ctx, wire.ModeJoin, "table", fmt.Sprint(n/joinsPerTable), nil)
		}
		return err
	})
	took := time.Since(began)
	cpu, errCPU := used()
	for _, c := range clients {
		if c != nil {
			f.started = append(f.started, c.Close)
		}
	}
	if err := cmp.Or(err, errCPU); err != nil {
		return err
	}
	f.add("connections with a join, per second", joins/took.Seconds()).by("per second of the server's CPU time", joins/cpu[0].Seconds())
	return nil
}

func ask(ctx context.Context, room *client.Room, request any) error {
	data, err := game.Encode(request)
	if err == nil {
		_, err = room.Request(ctx, data)
	}
	return err
}

func (f *featureRun) move(ctx context.Context) error { return ask(ctx, f.table, rooms.Move{}) }
func (f *featureRun) work(ctx context.Context) error { return ask(ctx, f.table, rooms.Work{}) }
func (f *featureRun) buy(ctx context.Context) error  { return ask(ctx, f.table, rooms.Buy{}) }
func (f *featureRun) pass(ctx context.Context) error { return ask(ctx, f.table, rooms.Pass{}) }

// visit and create take a new connection, because one may join only a few times per second.
func (f *featureRun) visit(ctx context.Context) error {
	return f.enter(ctx, func(c *client.Client) (*client.Room, error) {
		return c.Join(ctx, wire.ModeJoin, "table", f.nextTable(), nil)
	})
}

func (f *featureRun) create(ctx context.Context) error {
	return f.enter(ctx, func(c *client.Client) (*client.Room, error) { return c.Create(ctx, "party", "", nil, nil) })
}

func (f *featureRun) enter(ctx context.Context, join func(*client.Client) (*client.Room, error)) error {
	c, err := f.dial(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	room, err := join(c)
	if err != nil {
		return err
	}
	return room.Leave(ctx)
}

func (f *featureRun) score(ctx context.Context) error {
	return ask(ctx, f.table, rooms.Submit{Players: f.players})
}

func (f *featureRun) rank(ctx context.Context) error {
	return ask(ctx, f.board, leaderboard.Query{Around: rooms.BoardUser(rand.IntN(f.players))})
}

func (f *featureRun) moveByCommand(ctx context.Context) error {
	return f.command(ctx, "table/own", rooms.Move{}, nil)
}

func (f *featureRun) banStranger(ctx context.Context) error {
	return f.cluster.Hosts[0].Admin(ctx, "/v1/ban", api.BanOrder{User: fmt.Sprint("stranger-", rand.Int64()), For: 60}, nil)
}

func (f *featureRun) browse(ctx context.Context) error {
	c, err := f.dial(ctx) // one connection may list only a few times per second
	if err != nil {
		return err
	}
	defer c.Close()
	page, err := c.Browse(ctx, "table", client.Query{After: fmt.Sprint(0, rand.Int64()), Most: 20}) // no cache has it
	if err == nil && len(page.Rooms) != 20 {
		err = fmt.Errorf("a page has %d rooms, want 20", len(page.Rooms))
	}
	return err
}

func (f *featureRun) spectate(ctx context.Context) error {
	c, err := f.dial(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	_, err = c.Join(ctx, wire.ModeSpectate, "table", f.nextTable(), nil)
	return err
}

// nextTable takes turns, because a room sends newcomers a full state only ShareRate times per second.
func (f *featureRun) nextTable() string {
	f.entered++
	return fmt.Sprint(f.entered % fewRooms)
}

func (f *featureRun) scrape(ctx context.Context) error {
	_, err := f.cluster.Hosts[0].Metrics(ctx)
	return err
}

// get returns a request to the host's admin or backend API.
func get(path string) feature {
	return func(f *featureRun, ctx context.Context) error { return f.cluster.Hosts[0].Admin(ctx, path, nil, nil) }
}

// limpet returns a run of the command.
func limpet(args ...string) feature {
	return func(f *featureRun, ctx context.Context) error {
		_, err := cluster.Output(ctx, ".", slices.Concat([]string{f.cli}, args, []string{"--ops", f.cluster.Hosts[0].Ops("")})...)
		return err
	}
}

// editAndUndo changes a room, and restores it from its copy.
func (f *featureRun) editAndUndo(ctx context.Context) error {
	if err := limpet("data", "set", "table/1", "Moves", "7", "--yes")(f, ctx); err != nil {
		return err
	}
	return limpet("data", "undo", "table/1", "--yes")(f, ctx)
}

func (f *featureRun) editTable(ctx context.Context) error {
	return limpet("data", "set", "economy/live", "Prices.item1", fmt.Sprint(2+rand.IntN(1e9)), "--yes")(f, ctx)
}
