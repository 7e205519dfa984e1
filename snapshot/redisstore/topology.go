package redisstore

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/redis/go-redis/v9"
)

// topology knows the shards of a Cluster, and suspends the calls to those that are down. It sees the replies by which
// the client routes, so it knows a shard as soon as the client does. It is safe for concurrent use.
type topology struct {
	client    *redis.ClusterClient
	slots     atomic.Pointer[slotMap]
	suspended atomic.Pointer[suspension]
}

func newTopology(client *redis.ClusterClient) *topology {
	t := &topology{client: client}
	client.OnNewNode(func(node *redis.Client) { node.AddHook(nodeHook{t, node.Options().Addr}) })
	return t
}

// slotMap assigns slots to shards, which it numbers from 1. Shard 0 has the slots that nobody serves. It is immutable.
type slotMap struct {
	owner  [slotCount]uint16
	shards []shardInfo
}

type shardInfo struct {
	addr     string // of the primary
	lastSlot int
}

func newSlotMap(ranges []redis.ClusterSlot) *slotMap {
	m := &slotMap{shards: []shardInfo{{addr: "(unassigned slots)"}}}
	numbers := map[string]uint16{}
	for _, r := range ranges {
		if len(r.Nodes) == 0 {
			continue
		}
		primary := r.Nodes[0]
		n, known := numbers[primary.ID+primary.Addr]
		if !known {
			n = uint16(len(m.shards))
			numbers[primary.ID+primary.Addr] = n
			m.shards = append(m.shards, shardInfo{addr: primary.Addr})
		}
		for at := max(r.Start, 0); at <= min(r.End, slotCount-1); at++ {
			m.owner[at] = n
			m.shards[n].lastSlot = max(m.shards[n].lastSlot, at)
		}
	}
	return m
}

// shardOf returns the number of the shard that has a key.
func (m *slotMap) shardOf(key string) int { return int(m.owner[keySlot(key)]) }

// current returns the slots as the client knows them. Only the first call uses the network.
func (t *topology) current(ctx context.Context) (*slotMap, error) {
	if _, err := t.client.MasterForKey(ctx, "any"); err != nil {
		return nil, explained(err)
	}
	if m := t.slots.Load(); m != nil {
		return m, nil
	}
	return nil, errNoSlots
}

// errNoSlots also takes the place of a reply to CLUSTER SHARDS. The client then asks CLUSTER SLOTS, as it does of servers without that
// command, so that both it and the topology always go by one kind of reply.
var errNoSlots = errors.New("the redis Cluster has not listed its slots")

// nodeHook connects the client of one node to the topology.
type nodeHook struct {
	topology *topology
	addr     string
}

// DialHook implements redis.Hook.
func (nodeHook) DialHook(next redis.DialHook) redis.DialHook { return next }

// ProcessHook implements redis.Hook.
func (h nodeHook) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		if err := h.topology.admit(ctx, h.addr); err != nil {
			return err
		}
		if err := next(ctx, cmd); err != nil {
			return err
		}
		switch cmd := cmd.(type) {
		case *redis.ClusterShardsCmd:
			return errNoSlots
		case *redis.ClusterSlotsCmd:
			h.topology.slots.Store(newSlotMap(cmd.Val()))
		}
		return nil
	}
}

// ProcessPipelineHook implements redis.Hook.
func (h nodeHook) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(ctx context.Context, cmds []redis.Cmder) error {
		err := h.topology.admit(ctx, h.addr)
		if err == nil {
			return next(ctx, cmds)
		}
		for _, cmd := range cmds {
			cmd.SetErr(err)
		}
		return err
	}
}
