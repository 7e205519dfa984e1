package redisstore

import (
	"context"
	_ "embed"
	"errors"
	"maps"
	"slices"
	"sync"

	"github.com/redis/go-redis/v9"

	"github.com/limpet-games/limpet/snapshot"
)

// This file connects each primary's [replication] to the calls and to Redis.

//go:embed scripts/mark_replicas.lua
var markReplicasSource string

var markReplicasScript = serverSource + markReplicasSource

// primaries holds the replication of each primary, by its address in a Cluster, and otherwise by "".
type primaries struct {
	mu  sync.Mutex
	all map[string]*replication
}

func (s *Store) replicationAt(addr string) *replication {
	s.primaries.mu.Lock()
	defer s.primaries.mu.Unlock()
	r := s.primaries.all[addr]
	if r == nil {
		r = &replication{required: s.cfg.WaitReplicas, send: (&prober{store: s, addr: addr}).send}
		s.primaries.all[addr] = r
	}
	return r
}

// list returns a copy of all.
func (p *primaries) list() map[string]*replication {
	p.mu.Lock()
	defer p.mu.Unlock()
	return maps.Clone(p.all)
}

// keepOnly forgets the servers that are no longer primaries.
func (p *primaries) keepOnly(nodes map[string]redis.UniversalClient) {
	p.mu.Lock()
	defer p.mu.Unlock()
	maps.DeleteFunc(p.all, func(addr string, _ *replication) bool { return nodes[addr] == nil })
}

// primaryOf returns the key in primaries of the server that has a key.
func (s *Store) primaryOf(ctx context.Context, key string) string {
	if !s.cluster {
		return ""
	}
	slots := s.topology.slots.Load()
	if slots == nil {
		var err error
		if slots, err = s.topology.current(ctx); err != nil {
			return "" // the call fails too
		}
	}
	return slots.shards[slots.shardOf(key)].addr
}

// unconfirmed are the writes of one pipeline to one primary that must wait for a replica.
type unconfirmed struct {
	server string
	calls  []*call
}

// awaiting is called before calls are sent. It returns those that must wait for replicas, by primary.
func (s *Store) awaiting(ctx context.Context, calls []*call) (byPrimary map[*replication]*unconfirmed) {
	for _, c := range calls {
		if !c.confirms() {
			continue
		}
		r := s.replicationAt(s.primaryOf(ctx, c.keys[0]))
		u := byPrimary[r]
		if u == nil {
			server, waits := r.before()
			if !waits {
				continue
			}
			if byPrimary == nil {
				byPrimary = map[*replication]*unconfirmed{}
			}
			u = &unconfirmed{server: server}
			byPrimary[r] = u
		}
		u.calls = append(u.calls, c)
	}
	return byPrimary
}

// confirmAll waits for the replicas, and fails the calls that they do not confirm. A refusal waits for nobody.
func confirmAll(ctx context.Context, byPrimary map[*replication]*unconfirmed) {
	if len(byPrimary) == 0 {
		return
	}
	var waits sync.WaitGroup
	for r, u := range byPrimary {
		written := slices.DeleteFunc(u.calls, func(c *call) bool { return !c.succeeded() })
		if len(written) == 0 {
			continue
		}
		waits.Go(func() {
			if err := r.confirm(ctx, u.server); err != nil {
				for _, c := range written {
					c.cmd.SetErr(explained(err))
				}
			}
		})
	}
	waits.Wait()
}

// prober sends the probes of one primary, one at a time.
type prober struct {
	store *Store
	addr  string

	// Only on a Cluster.
	slot int
	tag  string // in slot; empty before the first probe
}

var errNoLongerPrimary = errors.New("the redis node no longer serves any slot")

func (p *prober) send(replicas int) (probeResult, error) {
	ctx, cancel := snapshot.WithDeadline(admitted(context.Background()))
	defer cancel()
	s := p.store
	if !s.cluster {
		return sendProbe(ctx, s.client, "{"+s.cfg.Prefix+"}", replicas)
	}
	got, err := p.sendInSlot(ctx, replicas)
	if redis.HasErrorPrefix(err, "ASK ") { // the slot is migrating, and may never finish
		p.tag = ""
		got, err = p.sendInSlot(ctx, replicas)
	}
	if redis.HasErrorPrefix(err, "MOVED ") {
		p.tag = ""
		s.topology.client.ReloadState(ctx)
	}
	return got, err
}

// sendInSlot sends a probe in a slot of the primary. If it has no usable one, it moves on to the next lower slot.
func (p *prober) sendInSlot(ctx context.Context, replicas int) (probeResult, error) {
	slots, err := p.store.topology.current(ctx)
	if err != nil {
		return probeResult{}, err
	}
	for tried := 0; p.tag == "" || slots.shards[slots.owner[p.slot]].addr != p.addr; tried++ {
		if tried == slotCount {
			return probeResult{}, errNoLongerPrimary
		}
		if p.slot, p.tag = (p.slot+slotCount-1)%slotCount, ""; slots.shards[slots.owner[p.slot]].addr == p.addr {
			p.tag = slotTag(p.store.cfg.Prefix, p.slot)
			break
		}
	}
	node, err := p.store.topology.client.MasterForKey(ctx, p.tag)
	if err != nil {
		return probeResult{}, err
	}
	return sendProbe(ctx, node, p.tag, replicas)
}

// sendProbe writes a key with a tag, and waits for replicas. The key looks like a heartbeat, which no copy of the store includes.
func sendProbe(ctx context.Context, node redis.UniversalClient, tag string, replicas int) (got probeResult, err error) {
	p := node.Pipeline()
	write := p.Eval(ctx, markReplicasScript, []string{beatKey(tag, "replicas")})
	wait := p.Do(ctx, "WAIT", replicas, replicaTimeout.Milliseconds())
	if _, err := p.Exec(ctx); err != nil && !errors.As(err, new(redis.Error)) {
		return got, err
	}
	if got.server, err = write.Text(); err != nil {
		return got, err
	}
	if got.acks, err = wait.Int(); errors.As(err, new(redis.Error)) {
		got.refusal, err = err, nil
	}
	return got, err
}
