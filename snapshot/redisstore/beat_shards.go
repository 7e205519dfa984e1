package redisstore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/shard"
	"github.com/limpet-games/limpet/wire"
)

// suspendAfter is the number of heartbeats that a shard must miss in a row before other calls to it are suspended.
const suspendAfter = 2

// beatShards is Beat on a Cluster. If only some shards fail, the error is a *shard.Outage.
func (s *Store) beatShards(ctx context.Context, w *witnesses, n uint64) (snapshot.Beat, error) {
	slots, err := s.topology.current(ctx)
	if err != nil {
		return snapshot.Beat{}, fmt.Errorf("read store ID: %w", err)
	}
	sent, byShard := time.Now(), w.cover(slots, s.cfg.Prefix)
	errs := make([]error, len(byShard))
	var calls sync.WaitGroup
	for i, some := range byShard {
		// Each has its own pipeline, because the client fails all commands of one that reaches its deadline.
		if len(some) > 0 {
			calls.Go(func() { errs[i] = s.beatOn(exempt(ctx), some, n) })
		}
	}
	calls.Wait()

	outage := s.outageOf(slots, errs)
	if outage == nil {
		s.topology.suspend(ctx, nil)
		_ = s.repeatMoves(ctx) // hosts pause their polls after a rollback; the next one retries this, and reports its error
		s.moved.expire(sent)
		return w.result(n), nil
	}
	defer s.topology.client.ReloadState(ctx) // by itself, the client would look for a promoted replica after a minute
	if !w.conclusive() {
		s.topology.suspend(ctx, nil)
		return snapshot.Beat{}, outage.Err
	}
	causes := map[string]error{}
	for i, err := range errs {
		// The client sends the calls for unassigned slots to any node, and a full shard still accepts deletions.
		isDown := err != nil && i != 0 && !errors.Is(err, snapshot.ErrFull)
		if isDown && byShard[i][0].failures >= suspendAfter {
			causes[byShard[i][0].keys[0]] = err
		}
	}
	s.topology.suspend(ctx, causes)
	outage.Beat = w.result(n)
	unwritable := make([]bool, len(errs))
	for i, err := range errs {
		unwritable[i] = err != nil && !s.topology.onlySlow(ctx, byShard[i][0].keys[0])
	}
	outage.Reminder = func(id wire.RoomID) bool { return unwritable[slots.shardOf(s.reminders.tagOf(id))] }
	return snapshot.Beat{}, outage
}

// cover gives every shard a witness, and returns the witnesses by shard.
func (ws *witnesses) cover(slots *slotMap, prefix string) [][]*witness {
	byShard := make([][]*witness, len(slots.shards))
	for _, w := range ws.fixed {
		i := slots.shardOf(w.keys[0])
		byShard[i] = append(byShard[i], w)
	}
	var extra []*witness
	for _, w := range ws.extra {
		if i := slots.shardOf(w.keys[0]); len(byShard[i]) == 0 {
			byShard[i], extra = []*witness{w}, append(extra, w)
		}
	}
	for i := 1; i < len(byShard); i++ {
		if len(byShard[i]) == 0 {
			// redis-cli takes a shard's lowest slots away first, so the witness stays in place longest in the highest.
			w := newWitness(slotTag(prefix, slots.shards[i].lastSlot), ws.process)
			byShard[i], extra = []*witness{w}, append(extra, w)
		}
	}
	ws.extra = extra
	return byShard
}

// conclusive reports whether the current heartbeat has a result: a witness has responded, and the store ID is known.
func (ws *witnesses) conclusive() bool {
	responded := func(w *witness) bool { return w.failures == 0 }
	unseen := func(w *witness) bool { return w.seen.Mark == "" }
	return slices.ContainsFunc(slices.Concat(ws.fixed, ws.extra), responded) && !slices.ContainsFunc(ws.fixed, unseen)
}

// outageOf describes the errors of the shards, except for Beat and Reminder. It returns nil if there are none.
func (s *Store) outageOf(slots *slotMap, errs []error) *shard.Outage {
	var addrs []string
	var cause error
	for i, err := range errs {
		if err != nil {
			addrs, cause = append(addrs, slots.shards[i].addr), err
		}
	}
	if cause == nil {
		return nil
	}
	slices.Sort(addrs)
	return &shard.Outage{
		Shards: strings.Join(addrs, ", "), Err: cause,
		Room: func(id wire.RoomID) bool { return errs[slots.shardOf(s.roomKey(id))] != nil },
	}
}
