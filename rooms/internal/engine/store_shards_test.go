package engine

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/shard"
	"github.com/limpet-games/limpet/test/support/memstore"
	"github.com/limpet-games/limpet/wire"
)

// twoShards is a store in which the rooms named far... are on a shard that can fail.
type twoShards struct {
	*memstore.Client
	down atomic.Bool
}

func isFar(id wire.RoomID) bool { return strings.HasPrefix(id.Name(), "far") }

var errShard = errors.New("connection refused")

func (s *twoShards) Beat(ctx context.Context, process string, n uint64) (snapshot.Beat, error) {
	got, err := s.Client.Beat(ctx, process, n)
	if err == nil && s.down.Load() {
		return snapshot.Beat{}, &shard.Outage{Shards: "far", Err: errShard, Beat: got, Room: isFar, Reminder: isFar}
	}
	return got, err
}

// onShard makes the call for one room, unless its shard is down.
func (s *twoShards) onShard(id wire.RoomID, call func() ([]error, error)) error {
	if s.down.Load() && isFar(id) {
		return snapshot.ErrUnknown
	}
	errs, err := call()
	return errors.Join(append(errs, err)...)
}

func (s *twoShards) Save(ctx context.Context, reqs []snapshot.SaveRequest) (errs []error, _ error) {
	for one := range slices.Chunk(reqs, 1) {
		errs = append(errs, s.onShard(one[0].Claim.Room, func() ([]error, error) { return s.Client.Save(ctx, one) }))
	}
	return errs, nil
}

func (s *twoShards) Append(ctx context.Context, reqs []snapshot.AppendRequest) (errs []error, _ error) {
	for one := range slices.Chunk(reqs, 1) {
		errs = append(errs, s.onShard(one[0].Claim.Room, func() ([]error, error) { return s.Client.Append(ctx, one) }))
	}
	return errs, nil
}

func (s *twoShards) Remind(ctx context.Context, rs []snapshot.Reminder) (err error) {
	for one := range slices.Chunk(rs, 1) {
		err = errors.Join(err, s.onShard(one[0].Room, func() ([]error, error) { return nil, s.Client.Remind(ctx, one) }))
	}
	return err
}

func (c *alarmCluster) startOnShards() (*taskHost, *twoShards) {
	store := new(twoShards)
	return c.start("a#1", func(cfg *Config) { store.Client, cfg.Store = cfg.Store.(*memstore.Client), store }), store
}

func TestShardOutageStopsOnlyItsRooms(t *testing.T) {
	forAlarms(t, func(t *testing.T, c *alarmCluster) {
		h, store := c.startOnShards()
		_, near, _ := joined(t, h.node, "tally/near")
		_, far, _ := joined(t, h.node, "tally/far")
		_, ringing, _ := joined(t, h.node, "tally/far-alarm")
		time.Sleep(2 * time.Second)
		store.down.Store(true)
		far.moves(1, 1)
		ringing.input(1, "alarm 1h")
		time.Sleep(3 * time.Second)
		if h.Health.Err() == nil || !h.Health.DownFor("tally/far") {
			t.Error("the outage is not reported")
		}
		near.moves(1, 3)
		near.waitAck(t, 3, 3)
		asked := time.Now()
		if _, err := h.Activate(t.Context(), "tally/far-new", wire.ModeCreate, 0); err == nil || time.Since(asked) > 0 {
			t.Errorf("a room on the shard: %v after %s, want an error at once", err, time.Since(asked))
		}
		due := time.Now().Add(20 * time.Second)
		c.visit(h, "alarm 20s")
		c.wantFired(due, onTime)

		store.down.Store(false)
		for range 300 {
			time.Sleep(10 * time.Millisecond)
			if h.Health.DownFor("tally/near") {
				t.Fatal("the recovery of the shard pauses a room on another")
			}
		}
		far.waitAck(t, 1, 1)
		ringing.waitAck(t, 1, 1)
		if got := c.store.Reminders(); len(got) != 1 || h.Health.Err() != nil {
			t.Errorf("after the outage: reminders %+v, %v", got, h.Health.Err())
		}
	})
}

// A shard that returns without its last writes gets them again, however long the others have worked without it.
func TestRollbackAroundAShardOutage(t *testing.T) {
	for room, returns := range map[wire.RoomID]bool{"tally/far": true, "tally/near": false} {
		forAlarms(t, func(t *testing.T, c *alarmCluster) {
			h, store := c.startOnShards()
			l, p, _ := joined(t, h.node, room)
			time.Sleep(2 * time.Second)
			before := c.store.Snapshot()
			p.moves(1, 3)
			p.waitAck(t, 3, 3)
			h.gateways.linkDown(l)
			time.Sleep(3 * time.Second)
			want, _ := c.store.Room(room)
			store.down.Store(true)
			time.Sleep(time.Minute)
			c.store.Rollback(before)
			store.down.Store(!returns)
			until(t, "the unloaded room is written again", func() bool {
				got, _ := c.store.Room(room)
				return string(got.Data) == string(want.Data)
			})
		})
	}
}
