//go:build linux

package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"
)

const redisSlots = 16384

// Shards is a Redis Cluster without replicas. A shard that restarts goes back to its last SAVE.
type Shards []*Shard

// Shard is a primary, and a connection to it.
type Shard struct {
	*Process
	Client *redis.Client
}

// LaunchShards starts a Redis Cluster with its files in dir, and waits until it serves all slots.
func LaunchShards(ctx context.Context, dir string, n int) (all Shards, err error) {
	defer func() {
		if err != nil {
			all.Stop()
		}
	}()
	net := NewLoopback()
	for i := range n {
		name, ip := fmt.Sprint("shard-", i+1), net.Addr(i+1)
		if err := os.Mkdir(filepath.Join(dir, name), 0o700); err != nil {
			return all, err
		}
		p, err := Launch(Command{Name: name, Dir: dir, Argv: append(redisArgv(filepath.Join(dir, name), ip), "--appendonly", "no",
			"--cluster-enabled", "yes", "--cluster-announce-ip", ip, "--cluster-require-full-coverage", "no")})
		if err != nil {
			return all, err
		}
		c := redis.NewClient(&redis.Options{Addr: redisAddr(ip), ReadTimeout: time.Minute})
		all = append(all, &Shard{p, c})
		err = errors.Join(p.AwaitPort(ctx, redisAddr(ip)), c.Do(ctx, "cluster", "set-config-epoch", i+1).Err(),
			c.ClusterAddSlotsRange(ctx, i*redisSlots/n, (i+1)*redisSlots/n-1).Err())
		for other := range i {
			err = errors.Join(err, c.ClusterMeet(ctx, net.Addr(other+1), fmt.Sprint(portRedis)).Err())
		}
		if err != nil {
			return all, err
		}
	}
	for _, s := range all {
		if err := s.Await(ctx, s.serves); err != nil {
			return all, err
		}
	}
	return all, nil
}

func (s *Shard) serves(ctx context.Context) error {
	info, err := s.Client.ClusterInfo(ctx).Result()
	complete := strings.Contains(info, "cluster_state:ok") && strings.Contains(info, fmt.Sprint("cluster_slots_assigned:", redisSlots))
	if err == nil && !complete {
		return errors.New(info)
	}
	return err
}

// RollBack restarts the shard from its last SAVE, and waits until it serves again.
func (s *Shard) RollBack(ctx context.Context) error {
	s.Signal(syscall.SIGKILL)
	if err := s.Start(); err != nil {
		return err
	}
	return s.Await(ctx, s.serves)
}

// URL returns the Cluster's address for hosts.
func (all Shards) URL() string { return "redis://" + all[0].Client.Options().Addr + "?cluster=true" }

// Stop kills the shards.
func (all Shards) Stop() {
	for _, s := range all {
		_ = s.Client.Close() // its server ends next
		s.Signal(syscall.SIGKILL)
	}
}
