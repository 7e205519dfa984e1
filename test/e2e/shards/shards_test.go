//go:build e2e

// Package shards tests real hosts on a Redis Cluster whose shards fail one at a time.
package shards

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

var (
	hostCount     = flag.Int("hosts", 3, "room hosts")
	shardCount    = flag.Int("shards", 4, "shards of the Redis Cluster")
	rollbackCount = flag.Int("rollbacks", 1, "shards that roll back, one after the other")
	lease         = flag.Duration("lease", 2*time.Second, "the hosts' --lease, in which each sends four heartbeats to every shard")
	machines      = flag.Bool("machines", false, "give each node its own host name and one CPU, or all send their heartbeats at once (needs unshare)")
)

const roomsPerShard = 15

type stage struct {
	t       *testing.T
	ctx     context.Context
	shards  cluster.Shards
	cluster *cluster.Cluster
	rooms   []*room
}

// room has an alarm and one player.
type room struct {
	id, key string
	shard   *cluster.Shard
	player  *client.Room

	mu     sync.Mutex
	paused bool // as the player was told last
}

func (r *room) onEvent(_ *client.Room, e client.Event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if store, ok := e.(*client.Store); ok {
		r.paused = !store.Running
	}
}

func (r *room) isPaused() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.paused
}

func TestShards(t *testing.T) {
	s := start(t)
	fmt.Printf("real processes: %d hosts, %d shards, %d rooms\n", *hostCount, *shardCount, len(s.rooms))
	s.checkReminders()
	s.checkOutage()
	var slowest time.Duration
	for _, shard := range s.shards[len(s.shards)-*rollbackCount:] {
		slowest = max(slowest, s.checkRollback(shard))
	}
	fmt.Printf("rollbacks: %d shards repaired, each within %.1f s of its return\n", *rollbackCount, slowest.Seconds())
}

func (s *stage) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func start(t *testing.T) *stage {
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Minute)
	t.Cleanup(cancel)
	s, dir := &stage{t: t, ctx: ctx}, cmp.Or(os.Getenv("LIMPET_E2E_LOGS"), t.TempDir())
	tower, err := cluster.Program(ctx, dir, "test/programs/tower")
	s.must(err)
	gatewayd, err := cluster.Program(ctx, dir, "cmd/gatewayd")
	s.must(err)
	s.shards, err = cluster.LaunchShards(ctx, dir, *shardCount)
	s.must(err)
	t.Cleanup(s.shards.Stop)
	cfg := cluster.Config{Dir: dir, Roomd: tower, Gatewayd: gatewayd, Hosts: *hostCount, Gateways: 1,
		Edge: []string{"--max-cpu", "0"}, Host: []string{"--lease", lease.String()},
		NoRedis: true, RedisURL: s.shards.URL() + "&assume_durable=true"}
	if *machines {
		cfg.Prefix = []string{"unshare", "--map-root-user", "--uts", "sh", "-c", `hostname "machine-$$" && exec "$@"`, "sh"}
		cfg.Env = []string{"GOMAXPROCS=1", "LIMPET_LOCAL_LINKS=off"}
		cfg.Stagger = time.Second
	}
	s.cluster, err = cluster.Start(ctx, cfg)
	s.must(err)
	t.Cleanup(func() { _ = s.cluster.Stop() })
	var joins errgroup.Group
	joins.SetLimit(20)
	for i := range roomsPerShard * len(s.shards) {
		r := &room{id: fmt.Sprint("tower/r", i), key: fmt.Sprintf("{limpet:tower/r%d}", i)}
		s.rooms = append(s.rooms, r)
		joins.Go(func() error { return s.open(r) })
	}
	s.must(joins.Wait())
	for _, r := range s.rooms {
		r.shard = s.shardOf(r.key)
	}
	return s
}

func (s *stage) open(r *room) error {
	if err := errors.Join(s.cluster.Create(s.ctx, r.id), s.cluster.Command(s.ctx, r.id, time.Hour.Milliseconds(), nil)); err != nil {
		return err
	}
	c, err := client.Dial(s.ctx, client.Config{URLs: s.cluster.URLs(), OnEvent: r.onEvent})
	if err != nil {
		return err
	}
	s.t.Cleanup(c.Close)
	for {
		r.player, err = c.Join(s.ctx, wire.ModeJoin, "tower", wire.RoomID(r.id).Name(), nil)
		if err == nil || cluster.Sleep(s.ctx, time.Second) != nil {
			return err
		}
	}
}

func (s *stage) shardOf(key string) *cluster.Shard {
	for _, shard := range s.shards {
		if shard.Client.Exists(s.ctx, key).Err() == nil { // the others redirect
			return shard
		}
	}
	s.t.Fatal("no shard has ", key)
	return nil
}

// play sends an input to each room, and waits until all are durable and no player is told of an outage.
func (s *stage) play(rooms []*room) {
	for _, r := range rooms {
		_, err := r.player.Send([]byte("move"))
		s.must(err)
	}
	wait.For(s.t, "durable inputs", func() error {
		for _, r := range rooms {
			if at := r.player.Status(); at.Durable < at.Sent || r.isPaused() {
				return fmt.Errorf("%s: paused %t, %+v", r.id, r.isPaused(), at)
			}
		}
		return nil
	})
}

func (s *stage) checkReminders() {
	counts, sum := make([]int, len(s.shards)), 0
	for i, shard := range s.shards {
		for _, key := range shard.Client.Keys(s.ctx, "*:due:tower").Val() {
			counts[i] += int(shard.Client.ZCard(s.ctx, key).Val())
		}
		sum += counts[i]
	}
	fmt.Printf("reminders: %d, from %d to %d on a shard\n", sum, slices.Min(counts), slices.Max(counts))
	if sum != len(s.rooms) || slices.Min(counts) == 0 || slices.Max(counts) > 3*roomsPerShard {
		s.t.Errorf("the shards have %v reminders", counts)
	}
}

// checkOutage stops a shard. Only its rooms may pause, and those of hosts that are left without a lease.
func (s *stage) checkOutage() {
	s.play(s.rooms)
	hostOf, leases := map[*room]string{}, map[*cluster.Shard]int{}
	for _, r := range s.rooms {
		holder, err := r.shard.Client.HGet(s.ctx, r.key, "holder").Result()
		s.must(err)
		hostOf[r], _, _ = strings.Cut(holder, "#")
		leases[s.shardOf("{limpet:lease:"+holder+"}")]++
	}
	byLeases := slices.SortedFunc(slices.Values(s.shards), func(a, b *cluster.Shard) int { return leases[a] - leases[b] })
	down := byLeases[len(byLeases)/2]
	s.must(down.Pause(s.ctx))
	wait.Until(s.t, "the shard's players to be told", func() bool {
		return !slices.ContainsFunc(s.rooms, func(r *room) bool { return r.shard == down && !r.isPaused() })
	})
	for _, r := range s.rooms {
		_, err := r.player.Send([]byte("move"))
		s.must(err)
	}
	var onShard, withoutLease, unaffected int
	wait.For(s.t, "the other rooms to be saved", func() error {
		leased := s.leasedHosts()
		onShard, withoutLease, unaffected = 0, 0, 0
		for _, r := range s.rooms {
			switch at := r.player.Status(); {
			case r.shard == down:
				onShard++
			case !leased[hostOf[r]]:
				withoutLease++
			case at.Durable < at.Sent || r.isPaused():
				return fmt.Errorf("%s: paused %t, %+v", r.id, r.isPaused(), at)
			default:
				unaffected++
			}
		}
		return nil
	})
	fmt.Printf("outage of a shard: %d rooms on it and %d on hosts without a lease pause their acks, %d are saved as usual\n",
		onShard, withoutLease, unaffected)
	down.Signal(syscall.SIGCONT)
	s.play(s.rooms)
}

func (s *stage) leasedHosts() map[string]bool {
	leased := map[string]bool{}
	for _, h := range s.cluster.Hosts {
		metrics, err := h.Metrics(s.ctx)
		s.must(err)
		leased[h.Name] = strings.Contains(metrics, "\nlimpet_host_lease 1\n")
	}
	return leased
}

// checkRollback takes confirmed saves from a shard. Its rooms are idle, so only a heartbeat can reveal that.
func (s *stage) checkRollback(shard *cluster.Shard) time.Duration {
	rooms := slices.DeleteFunc(slices.Clone(s.rooms), func(r *room) bool { return r.shard != shard })
	s.must(shard.Client.Save(s.ctx).Err())
	s.play(rooms)
	saves := map[*room]uint64{}
	for _, r := range rooms {
		var err error
		saves[r], err = shard.Client.HGet(s.ctx, r.key, "seq").Uint64()
		s.must(err)
	}
	s.must(shard.RollBack(s.ctx))
	back := time.Now()
	wait.For(s.t, "the rooms of "+shard.Name+" to be saved again", func() error {
		for _, r := range rooms {
			if got, err := shard.Client.HGet(s.ctx, r.key, "seq").Uint64(); got < saves[r] {
				return errors.Join(fmt.Errorf("%s has save %d of %d", r.id, got, saves[r]), err)
			}
		}
		return nil
	})
	return time.Since(back)
}
