package redisstore

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/redis/go-redis/v9"

	"github.com/limpet-games/limpet/snapshot"
)

var _ snapshot.Measured = (*Store)(nil)

// Fill implements [snapshot.Measured] by querying each primary. If maxmemory is not set, a node's limit is its
// machine's memory.
func (s *Store) Fill(ctx context.Context) ([]snapshot.Fill, error) {
	ctx, cancel := snapshot.WithDeadline(ctx)
	defer cancel()
	nodes, err := s.masters(ctx)
	if err != nil {
		return nil, fmt.Errorf("read redis memory usage: %w", explained(err))
	}
	var all []snapshot.Fill
	for _, addr := range slices.Sorted(maps.Keys(nodes)) {
		text, err := nodes[addr].Info(ctx, "memory").Result()
		if err != nil {
			return nil, fmt.Errorf("read redis memory usage: %w", explained(err))
		}
		info := parseInfo(text)
		number := func(name string) int64 {
			n, _ := strconv.ParseInt(info[name], 10, 64) // 0 if a managed Redis omits the field
			return n
		}
		replicas, err := s.asyncReplicas(ctx, nodes[addr])
		if err != nil {
			return nil, fmt.Errorf("count redis replicas: %w", explained(err))
		}
		all = append(all, snapshot.Fill{
			Part: cmp.Or(addr, "redis"), Used: number("used_memory"),
			Limit: cmp.Or(number("maxmemory"), number("total_system_memory")), AsyncReplicas: replicas,
		})
	}
	return all, nil
}

func (s *Store) asyncReplicas(ctx context.Context, node redis.UniversalClient) (int, error) {
	if s.cfg.WaitReplicas > 0 || s.noWait {
		return 0, nil
	}
	text, err := node.Info(ctx, "replication").Result()
	n, _ := strconv.Atoi(parseInfo(text)["connected_slaves"]) // 0 if a managed Redis omits the field
	return n, err
}
