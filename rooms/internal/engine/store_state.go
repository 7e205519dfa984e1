package engine

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/rooms/internal/engine/lease"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/shard"
	"github.com/limpet-games/limpet/wire"
)

// StoreHealth tracks whether the store serves this host. Durable acks pause while the lease, the checkpoint writer or the
// heartbeat gets no response. Its methods are safe for concurrent use.
type StoreHealth struct {
	cfg   *Config
	log   zerolog.Logger
	table *roomTable
	lease *lease.Lease
	split *lease.SplitDetector
	fill  *fillMonitor
	loss  *storeLoss

	stalls history.Stalls // of this process, which the watchdog notices

	// bypassed is set during a handover in a store outage: the store is no longer called at all.
	bypassed atomic.Bool
	down     atomic.Bool
	// shaken is when the store last failed, recovered or was found to have lost data; nil if never.
	shaken atomic.Pointer[time.Time]
	// shards is set while only some shards of the store are down. confined is the same, but nil if the lease is on one
	// of them. So while confined is set, down does not apply to the rooms on other shards. Both are written under mu.
	shards, confined atomic.Pointer[shard.Outage]

	mu                              sync.Mutex
	leaseDown, writerDown, beatDown bool  // guarded by mu
	why                             error // the last error of a call; guarded by mu
}

// recordError records the error of a failed store call.
func (s *StoreHealth) recordError(why error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.why = why
}

// Err returns nil while the store serves this host, and otherwise the reason why not.
func (s *StoreHealth) Err() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case !s.leaseDown && !s.writerDown && !s.beatDown:
		return nil
	case s.why == nil || !s.leaseDown && !s.beatDown:
		return errSavesWait
	}
	return s.why
}

var errSavesWait = errors.New("store responds, but no save has completed for a second")

// Starved reports whether Err is a timeout that says nothing about the store, because this process has just stalled.
func (s *StoreHealth) Starved() bool {
	err := s.Err()
	timeout := errors.Is(err, errSavesWait) || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded)
	return timeout && s.stalls.Behind(time.Now())
}

// setDown sets one of the three flags, and wakes the rooms if the overall state changes.
func (s *StoreHealth) setDown(which *bool, down bool) {
	s.mu.Lock()
	*which = down
	now := s.leaseDown || s.writerDown || s.beatDown
	if now != s.down.Load() {
		s.shaken.Store(new(time.Now()))
	}
	before, otherRooms := s.down.Swap(now), s.confineLocked()
	s.mu.Unlock()
	if before == now {
		if otherRooms {
			s.table.wakeAll()
		}
		return
	}
	if now {
		why := "the store is unreachable or rejects writes"
		if o := s.confined.Load(); o != nil {
			why = "shard " + o.Shards + " of " + why
		}
		if s.Starved() {
			why = "this host was stopped or short of CPU, and its calls to the store timed out"
		}
		s.log.Warn().Bool("running", false).Str("why", why).Msg("store outage: durable acks pause")
		s.cfg.recordEvent(history.StoreAway, "", "cannot save rooms: "+why)
	} else {
		s.log.Warn().Bool("running", true).Msg("store recovered: durable acks resume")
		s.cfg.recordEvent(history.StoreBack, "", "saves rooms again: the store has recovered")
	}
	s.table.wakeAll()
}

// setShardOutage records which shards are down. o is nil if none is, or if all are.
func (s *StoreHealth) setShardOutage(o *shard.Outage) {
	s.mu.Lock()
	s.shards.Store(o)
	otherRooms := s.confineLocked()
	s.mu.Unlock()
	if otherRooms {
		s.table.wakeAll()
	}
}

// confineLocked updates confined, and reports whether an outage now applies to other rooms than before.
func (s *StoreHealth) confineLocked() bool {
	o := s.shards.Load()
	if s.leaseDown {
		o = nil
	}
	if before := s.confined.Swap(o); before.Same(o) || !s.down.Load() {
		return false
	}
	s.shaken.Store(new(time.Now()))
	return true
}

// downFor reports whether an outage applies to a room.
func (s *StoreHealth) downFor(id wire.RoomID) bool {
	if !s.down.Load() {
		return false
	}
	o := s.confined.Load()
	return o == nil || o.HasRoom(id)
}

// unavailableFor is like unavailable, but ignores the outage of shards that a room does not need.
func (s *StoreHealth) unavailableFor(id wire.RoomID) bool { return !s.lease.Granted() || s.downFor(id) }

// UnavailableForAll reports whether the host has no lease, or no shard of the store serves it.
func (s *StoreHealth) UnavailableForAll() bool {
	return !s.lease.Granted() || (s.down.Load() && s.confined.Load() == nil)
}

// trusts reports whether what the store says of a room can be believed: hosts have had the time to repair a rollback.
func (s *StoreHealth) trusts(id wire.RoomID) bool {
	return !s.unavailableFor(id) && s.unchangedFor(remindAhead)
}

// StableFor reports whether the store has served this host without a failure or data loss for the given time.
func (s *StoreHealth) StableFor(least time.Duration) bool {
	return !s.unavailable() && s.unchangedFor(least)
}

// unchangedFor reports whether no part of the store has failed, recovered or lost data for the given time.
func (s *StoreHealth) unchangedFor(least time.Duration) bool {
	at := s.shaken.Load()
	return at == nil || time.Since(*at) >= least
}

// CheckMoves returns an error if no room can migrate because of a store outage.
func (s *StoreHealth) CheckMoves() error {
	if s.unavailable() {
		return errMoveNeedsStore
	}
	return nil
}

// Leased reports whether the host holds a lease in the store.
func (s *StoreHealth) Leased() bool { return s.lease.Granted() }

// LeaseValid reports whether the host may act as the holder of its lease now.
func (s *StoreHealth) LeaseValid() bool { return s.lease.Valid() }

// Usable reports whether all of the store is reachable, and is the store that most hosts use.
func (s *StoreHealth) Usable() bool { return !s.unavailable() && !s.split.InMinority() }

// noLease returns the error of a host without a lease, with the store's own error if there is one.
func (s *StoreHealth) noLease() error {
	if err := s.Err(); err != nil {
		return fmt.Errorf("host has no lease in the store: %w", err)
	}
	return errors.New("host has no lease in the store")
}

// errMoveNeedsStore rejects a migration during a store outage.
var errMoveNeedsStore = errors.New("store outage: rooms cannot migrate without the store")

// unavailable reports an outage of the store or of any shard, during which no claim is transferred.
func (s *StoreHealth) unavailable() bool { return !s.lease.Granted() || s.down.Load() }

// CheckSplit returns an error that names the hosts that use a different store, or nil if there are none.
func (s *StoreHealth) CheckSplit() error { return s.split.Err() }

// CheckMajority returns an error if most hosts use a different store, in which case this one accepts no new rooms.
func (s *StoreHealth) CheckMajority() error {
	if s.split.InMinority() {
		return errors.New("host uses a different store from most hosts")
	}
	return nil
}

// Fill returns the usage of the store's fullest node, or false if that is unknown.
func (s *StoreHealth) Fill() (snapshot.Fill, bool) {
	f := s.fill.fullest.Load()
	if f == nil {
		return snapshot.Fill{}, false
	}
	return *f, true
}
