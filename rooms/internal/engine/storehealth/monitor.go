// Package storehealth knows whether the store serves a host, and whether what it says can be believed.
//
//   - An outage (monitor.go) lasts while the host's lease, its saves or its heartbeats get no response. It may be confined to
//     some shards.
//   - A rollback (heartbeat.go) shows in the response to a heartbeat. Hosts then repeat their writes, and the [Gate] keeps rooms
//     from starting meanwhile.
//   - What they cannot repeat is lost. Package lossguard holds the rooms back that this concerns.
package storehealth

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"
	"golang.org/x/sync/errgroup"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/cluster/clock"
	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/rooms/internal/engine/lease"
	"github.com/limpet-games/limpet/rooms/internal/engine/lossguard"
	"github.com/limpet-games/limpet/rooms/internal/save/recentwrites"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/shard"
	"github.com/limpet-games/limpet/wire"
)

// Config configures a Monitor.
type Config struct {
	Store snapshot.Store
	// Lease configures the host's lease, and so names its node, log and metrics. New sets its store, and all callbacks but Revalidate.
	Lease    lease.Config
	Loss     *lossguard.Guard
	Rewrites *recentwrites.Scheduler  // gets the heartbeats
	Clock    *clock.Clock             // is set from them
	Peers    func() []*directory.Node // may be nil
	// RepairTime is how long hosts may take to repair a rollback.
	RepairTime time.Duration

	// Changed is called when an outage begins, ends or applies to other rooms, and after a suspend of the machine.
	Changed func()
	// RoundTrip is called after each heartbeat, with the median duration of the latest.
	RoundTrip func(time.Duration)
	Rooms     func() int // counts the host's rooms, for the log

	Stalls  *history.Stalls // of this process
	History *history.Log    // may be nil
}

// Monitor tracks whether the store serves this host. Durable acks pause while the lease, the checkpoint writer or the
// heartbeat gets no response. Its methods are safe for concurrent use.
type Monitor struct {
	Lease *lease.Lease
	Gate  Gate
	Loss  *lossguard.Guard

	cfg       Config
	log       zerolog.Logger
	split     *lease.SplitDetector
	fill      *fillMonitor
	heartbeat heartbeat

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

// New returns a Monitor, and creates the host's lease.
func New(cfg Config) *Monitor {
	lc := cfg.Lease
	s := &Monitor{Loss: cfg.Loss, cfg: cfg, log: lc.Log, fill: newFillMonitor(cfg.Store, lc.Log, lc.Metrics)}
	s.heartbeat.init(s)
	lc.SyncClock = func(ctx context.Context) error {
		_, err := s.heartbeat.send(ctx, 0)
		return err
	}
	lc.Store, lc.OnError, lc.KeepOnExit = cfg.Store, s.recordError, s.Bypassed
	lc.OnReachable = func(up bool) { s.setDown(&s.leaseDown, !up) }
	s.Lease = lease.New(lc)
	s.split = lease.NewSplitDetector(s.Lease, cfg.Peers, s.StoreID)
	return s
}

// Run watches the store until ctx is done.
func (s *Monitor) Run(ctx context.Context) error {
	var all errgroup.Group
	all.Go(func() error { return s.heartbeat.run(ctx) })
	all.Go(func() error { return s.Loss.Run(ctx) })
	all.Go(func() error { return s.fill.run(ctx) })
	return all.Wait()
}

// HoldLease holds the lease, and compares the store with those of other hosts, until ctx is done.
func (s *Monitor) HoldLease(ctx context.Context) error {
	var all errgroup.Group
	all.Go(func() error { return s.Lease.Run(ctx) })
	all.Go(func() error { return s.split.Run(ctx) })
	return all.Wait()
}

// SavesAnswered records whether the store responds to the host's saves.
func (s *Monitor) SavesAnswered(up bool) { s.setDown(&s.writerDown, !up) }

// Bypass says whether the host has given up on the store, as in a handover during an outage.
func (s *Monitor) Bypass(on bool) { s.bypassed.Store(on) }

// Bypassed reports whether it has. The store is then no longer called at all.
func (s *Monitor) Bypassed() bool { return s.bypassed.Load() }

// Down reports an outage of the store or of any shard.
func (s *Monitor) Down() bool { return s.down.Load() }

// Shards returns the shards that are down. It returns nil if none is, or if all are.
func (s *Monitor) Shards() *shard.Outage { return s.shards.Load() }

// ShardDownFor reports whether an outage applies to a room, and not to the rooms of other shards.
func (s *Monitor) ShardDownFor(id wire.RoomID) bool { return s.confined.Load() != nil && s.DownFor(id) }

// InMinority reports whether most hosts use a different store.
func (s *Monitor) InMinority() bool { return s.split.InMinority() }

// recordError records the error of a failed store call.
func (s *Monitor) recordError(why error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.why = why
}

// Err returns nil while the store serves this host, and otherwise the reason why not.
func (s *Monitor) Err() error {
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
func (s *Monitor) Starved() bool {
	err := s.Err()
	timeout := errors.Is(err, errSavesWait) || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded)
	return timeout && s.cfg.Stalls.Behind(time.Now())
}

// setDown sets one of the three flags, and wakes the rooms if the overall state changes.
func (s *Monitor) setDown(which *bool, down bool) {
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
			s.cfg.Changed()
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
		s.recordEvent(history.StoreAway, "cannot save rooms: "+why)
	} else {
		s.log.Warn().Bool("running", true).Msg("store recovered: durable acks resume")
		s.recordEvent(history.StoreBack, "saves rooms again: the store has recovered")
	}
	s.cfg.Changed()
}

// setShardOutage records which shards are down. o is nil if none is, or if all are.
func (s *Monitor) setShardOutage(o *shard.Outage) {
	s.mu.Lock()
	s.shards.Store(o)
	otherRooms := s.confineLocked()
	s.mu.Unlock()
	if otherRooms {
		s.cfg.Changed()
	}
}

// confineLocked updates confined, and reports whether an outage now applies to other rooms than before.
func (s *Monitor) confineLocked() bool {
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

// DownFor reports whether an outage applies to a room.
func (s *Monitor) DownFor(id wire.RoomID) bool {
	if !s.down.Load() {
		return false
	}
	o := s.confined.Load()
	return o == nil || o.HasRoom(id)
}

// UnavailableFor is like Unavailable, but ignores the outage of shards that a room does not need.
func (s *Monitor) UnavailableFor(id wire.RoomID) bool { return !s.Lease.Granted() || s.DownFor(id) }

// UnavailableForAll reports whether the host has no lease, or no shard of the store serves it.
func (s *Monitor) UnavailableForAll() bool {
	return !s.Lease.Granted() || (s.down.Load() && s.confined.Load() == nil)
}

// Trusts reports whether what the store says of a room can be believed: hosts have had the time to repair a rollback.
func (s *Monitor) Trusts(id wire.RoomID) bool {
	return !s.UnavailableFor(id) && s.UnchangedFor(s.cfg.RepairTime)
}

// StableFor reports whether the store has served this host without a failure or data loss for the given time.
func (s *Monitor) StableFor(least time.Duration) bool {
	return !s.Unavailable() && s.UnchangedFor(least)
}

// UnchangedFor reports whether no part of the store has failed, recovered or lost data for the given time.
func (s *Monitor) UnchangedFor(least time.Duration) bool {
	at := s.shaken.Load()
	return at == nil || time.Since(*at) >= least
}

// CheckMoves returns an error if no room can migrate because of a store outage.
func (s *Monitor) CheckMoves() error {
	if s.Unavailable() {
		return ErrMoveNeedsStore
	}
	return nil
}

// Usable reports whether all of the store is reachable, and is the store that most hosts use.
func (s *Monitor) Usable() bool { return !s.Unavailable() && !s.split.InMinority() }

// NoLease returns the error of a host without a lease, with the store's own error if there is one.
func (s *Monitor) NoLease() error {
	if err := s.Err(); err != nil {
		return fmt.Errorf("host has no lease in the store: %w", err)
	}
	return errors.New("host has no lease in the store")
}

// ErrMoveNeedsStore rejects a migration during a store outage.
var ErrMoveNeedsStore = errors.New("store outage: rooms cannot migrate without the store")

// Unavailable reports an outage of the store or of any shard, during which no claim is transferred.
func (s *Monitor) Unavailable() bool { return !s.Lease.Granted() || s.down.Load() }

// CheckSplit returns an error that names the hosts that use a different store, or nil if there are none.
func (s *Monitor) CheckSplit() error { return s.split.Err() }

// CheckMajority returns an error if most hosts use a different store, in which case this one accepts no new rooms.
func (s *Monitor) CheckMajority() error {
	if s.split.InMinority() {
		return errors.New("host uses a different store from most hosts")
	}
	return nil
}

// Fill returns the usage of the store's fullest node, or false if that is unknown.
func (s *Monitor) Fill() (snapshot.Fill, bool) {
	f := s.fill.fullest.Load()
	if f == nil {
		return snapshot.Fill{}, false
	}
	return *f, true
}

// SplitReport returns what the host gossips about its store.
func (s *Monitor) SplitReport() directory.Store { return s.split.Report() }

func (s *Monitor) recordEvent(what history.What, text string) {
	s.cfg.History.Add(history.Event{What: what, Text: text})
}
