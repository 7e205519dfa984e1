//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/harness/load"
)

// restartCommand compares a host's handover with a restart from Redis.
func restartCommand(r *runner, f *flags) action {
	var rooms int
	f.intVar(&rooms, "rooms", 4000, 1, "rooms with 256 KiB of incompressible state each")
	return func(ctx context.Context) error { return r.restartHost(ctx, rooms) }
}

func (r *runner) restartHost(ctx context.Context, rooms int) error {
	shared, err := os.MkdirTemp("/dev/shm", "limpet-restart-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(shared)
	c, err := r.startCluster(ctx, "e2e", cluster.Config{Hosts: 1, Gateways: 1, Host: []string{"--shared-memory", shared, "--restart-within", "60s"}})
	if err != nil {
		return err
	}
	if _, err := r.join(ctx, c, load.Config{Kind: "bulk", Rooms: rooms, PerRoom: 1, AtOnce: 32}); err != nil {
		return err
	}
	if err := awaitSaved(ctx, c, rooms); err != nil {
		return fmt.Errorf("wait until all rooms are saved: %w", err)
	}
	h := c.Hosts[0]
	memory := watchMemory(pid(h.Pid()), shared)
	began := time.Now()
	s, err := handOver(ctx, h, h)
	took := time.Since(began)
	before, peak, errMemory := memory()
	if err := errors.Join(err, errMemory); err != nil {
		return err
	}
	if s.Last.Shared != rooms {
		return fmt.Errorf("%d of %d rooms came through shared memory: %+v", s.Last.Shared, rooms, *s.Last)
	}
	total := r.add("handover, from the signal until all rooms run, s", took.Seconds())
	r.add("- writing the rooms, s", s.Last.FrozenMS/1000)
	r.add("- restoring the rooms, s", s.Last.AdoptMS/1000)
	r.add("- their state, GiB", float64(s.Last.Bytes)/(1<<30))
	r.add("peak memory of the host and its file, MiB", float64(peak>>20)).by("before", float64(before>>20))

	// The gateway has members in all rooms, and so makes the new process restore them.
	began = time.Now()
	h.Signal(syscall.SIGTERM)
	if err := h.Start(); err != nil {
		return err
	}
	if err := poll(ctx, 50*time.Millisecond, func() (bool, error) {
		var list struct{ Rooms []struct{} }
		return h.Admin(ctx, "/v1/rooms", nil, &list) == nil && len(list.Rooms) >= rooms, nil
	}); err != nil {
		return err
	}
	total.by("restart from Redis", time.Since(began).Seconds())
	return nil
}

// awaitSaved waits until Redis has all rooms, and is not rewriting its log, which would compete for the CPUs.
func awaitSaved(ctx context.Context, c *cluster.Cluster, rooms int) error {
	options, err := redis.ParseURL(c.RedisURL())
	if err != nil {
		return err
	}
	store := redis.NewClient(options)
	defer store.Close()
	return poll(ctx, 200*time.Millisecond, func() (bool, error) {
		var saved struct{ Matched int }
		errQuery := c.Hosts[0].Admin(ctx, "/v1/query", map[string]any{"query": "count where unsaved = 0 and saves > 0"}, &saved)
		info, err := store.Info(ctx, "persistence").Result()
		idle := strings.Contains(info, "aof_rewrite_in_progress:0") && strings.Contains(info, "aof_rewrite_scheduled:0")
		return saved.Matched == rooms && idle, errors.Join(errQuery, err)
	})
}

// watchMemory samples a process's resident memory plus the growth of the file system of dir, which includes files
// without a name. stop returns the first sample and the largest, in bytes.
func watchMemory(p pid, dir string) (stop func() (before, peak int64, err error)) {
	sample := func() (resident, files int64, err error) {
		var fs syscall.Statfs_t
		err = syscall.Statfs(dir, &fs)
		return int64(p.field("status", "VmRSS:")) << 10, int64(fs.Blocks-fs.Bfree) * int64(fs.Bsize), err
	}
	before, others, err := sample()
	peak, stopped := before, new(atomic.Bool)
	var watching sync.WaitGroup
	watching.Go(func() {
		for ; err == nil && !stopped.Load(); time.Sleep(5 * time.Millisecond) {
			var resident, files int64
			resident, files, err = sample()
			peak = max(peak, resident+files-others)
		}
	})
	return func() (int64, int64, error) {
		stopped.Store(true)
		watching.Wait()
		return before, peak, err
	}
}
