package redisstore

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"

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
		all = append(all, snapshot.Fill{
			Part: cmp.Or(addr, "redis"), Used: number("used_memory"),
			Limit: cmp.Or(number("maxmemory"), number("total_system_memory")),
		})
	}
	return all, nil
}
