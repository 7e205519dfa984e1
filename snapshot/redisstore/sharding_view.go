package redisstore

import (
	"context"
	"fmt"
	"regexp"
	"strings"

	"github.com/redis/go-redis/v9"
)

// sharding is how the primaries of a Cluster say that they divide the slots. A scan of one after the other misses a key that
// moves from a later one to an earlier one, so it is complete only if this has not changed. It is zero for a single server.
type sharding struct {
	slots       map[string]string // by node ID: its configuration epoch, its slots and its migrations
	isMigrating bool
}

// migration matches a slot that a node is giving away or receiving, and captures the ID of the other node.
var migration = regexp.MustCompile(`\[\d+-[<>]-(\w+)\]`)

// readSharding returns the primaries, as masters does, and their sharding. It fails if keys may be on yet another node.
func (s *Store) readSharding(ctx context.Context) (nodes map[string]redis.UniversalClient, view sharding, err error) {
	err = reread(ctx, func() (err error) {
		if nodes, err = s.masters(ctx); err != nil || !s.cluster {
			return err
		}
		view, err = shardingOf(ctx, nodes)
		return err
	})
	return nodes, view, err
}

func shardingOf(ctx context.Context, primaries map[string]redis.UniversalClient) (sharding, error) {
	view := sharding{slots: map[string]string{}}
	for _, node := range primaries {
		list, err := node.ClusterNodes(ctx).Result()
		if err != nil {
			return view, fmt.Errorf("list the Cluster's nodes: %w", explained(err))
		}
		for line := range strings.Lines(list) {
			const id, flags, epoch, firstSlot = 0, 2, 6, 8
			if f := strings.Fields(line); len(f) >= firstSlot && strings.Contains(f[flags], "myself") {
				view.slots[f[id]] = fmt.Sprint(f[epoch], f[firstSlot:])
			}
		}
	}
	for _, slots := range view.slots {
		for _, m := range migration.FindAllStringSubmatch(slots, -1) {
			if _, isKnown := view.slots[m[1]]; !isKnown { // clients know only the nodes that own a slot
				return view, fmt.Errorf("the Redis Cluster has not finished moving the slot %s: if it is stuck, run redis-cli --cluster fix", m[0])
			}
			view.isMigrating = true
		}
	}
	return view, nil
}
