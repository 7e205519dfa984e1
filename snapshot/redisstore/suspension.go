package redisstore

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/limpet-games/limpet/snapshot"
)

// errShardDown is the error of a call that was not sent, because its shard does not respond.
var errShardDown = errors.New("the redis shard is down")

// suspendFor ends a suspension that no further heartbeat renews or lifts.
const suspendFor = 2 * time.Second

// suspension makes calls to some nodes fail at once. A pipeline waits for its slowest node, so without it a silent
// shard would delay the rooms of all others.
type suspension struct {
	nodes map[string]*suspect // by address
	until time.Time
}

// suspect is a node that misses heartbeats. Those have a short deadline, so it may only be slow. Probes wait as long as
// any call does, so a node stays suspended only if its calls would fail anyway.
type suspect struct {
	err      error // for the calls that are not sent
	probing  atomic.Bool
	responds atomic.Bool // the last probe has succeeded
}

// probe starts a probe, unless one is running. It ends with a timeout, or when the client is closed.
func (s *suspect) probe(node *redis.Client, mark string) {
	if s.probing.Swap(true) {
		return
	}
	go func() {
		defer s.probing.Store(false)
		ctx, cancel := snapshot.WithDeadline(exempt(context.Background()))
		defer cancel()
		// This changes nothing, but counts as a write. A node that holds back writes would still answer PING.
		s.responds.Store(node.Persist(ctx, mark).Err() == nil)
	}()
}

// suspend suspects and probes the nodes that have the given marks, for the given causes, and resumes all others.
func (t *topology) suspend(ctx context.Context, causes map[string]error) {
	last := t.suspended.Load()
	next := &suspension{nodes: map[string]*suspect{}, until: time.Now().Add(suspendFor)}
	for mark, cause := range causes {
		node, err := t.client.MasterForKey(ctx, mark)
		if err != nil {
			continue // no call can find the node either
		}
		addr := node.Options().Addr
		s := last.find(addr)
		if s == nil {
			// The cause is not wrapped, or the client would retry.
			s = &suspect{err: fmt.Errorf("%w: %s", errShardDown, cause.Error())}
		}
		s.probe(node, mark)
		next.nodes[addr] = s
	}
	t.suspended.Store(next)
}

// find returns the suspect at an address, or nil. s may be nil.
func (s *suspension) find(addr string) *suspect {
	if s == nil {
		return nil
	}
	return s.nodes[addr]
}

// onlySlow reports whether the node that has a key misses heartbeats, but responds to probes.
func (t *topology) onlySlow(ctx context.Context, key string) bool {
	node, err := t.client.MasterForKey(ctx, key)
	if err != nil {
		return false
	}
	s := t.suspended.Load().find(node.Options().Addr)
	return s != nil && s.responds.Load()
}

// admit returns an error if a call to a node must not be sent.
func (t *topology) admit(ctx context.Context, addr string) error {
	current := t.suspended.Load()
	s := current.find(addr)
	if s == nil || s.responds.Load() {
		return nil
	}
	if ctx.Value(exemptKey{}) != nil || time.Now().After(current.until) {
		return nil
	}
	return s.err
}

type exemptKey struct{}

// exempt returns a context whose calls reach suspended nodes too. They must not share a pipeline with other shards.
func exempt(ctx context.Context) context.Context { return context.WithValue(ctx, exemptKey{}, true) }
