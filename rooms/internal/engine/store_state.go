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

	"github.com/limpet-games/limpet/internal/cluster/history"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/lease"
	"github.com/limpet-games/limpet/snapshot"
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

	stalls history.Stalls // of this process, which the watchdog notices

	// bypassed is set during a handover in a store outage: the store is no longer called at all.
	bypassed atomic.Bool
	down     atomic.Bool
	// shaken is when the store last failed, recovered or was found to have lost data; nil if never.
	shaken atomic.Pointer[time.Time]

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
	before := s.down.Swap(now)
	s.mu.Unlock()
	if before == now {
		return
	}
	if now {
		why := "the store is unreachable or rejects writes"
		if s.Starved() {
			why = "this host was stopped or short of CPU, and its calls to the store timed out"
		}
		s.log.Warn().Bool("running", false).Msg("store outage: durable acks pause")
		s.cfg.recordEvent(history.StoreAway, "", "cannot save rooms: "+why)
	} else {
		s.log.Warn().Bool("running", true).Msg("store recovered: durable acks resume")
		s.cfg.recordEvent(history.StoreBack, "", "saves rooms again: the store has recovered")
	}
	s.table.wakeAll()
}

// stableFor reports whether the store has served this host without a failure or data loss for the given time.
func (s *StoreHealth) stableFor(least time.Duration) bool {
	if s.unavailable() {
		return false
	}
	at := s.shaken.Load()
	return at == nil || time.Since(*at) >= least
}

// updateStoreState notifies the actor when durable acks pause or resume. Kinds without durability have none.
func (r *room) updateStoreState(now time.Time) {
	paused := r.host.Health.down.Load() || r.save.IsRejected()
	if r.kind.Durability != rooms.None() && paused != r.acksPaused {
		r.acksPaused = paused
		if len(r.out.items) == 0 || !r.host.lease.Valid() {
			r.actor.StoreRunning(now, !paused)
			return
		}
		// This notice does not depend on the journal, and must not wait for the store.
		held := r.out
		r.out = outbox{}
		r.actor.StoreRunning(now, !paused)
		r.flush()
		r.out = held
	}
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

// noLease returns the error of a host without a lease, with the store's own error if there is one.
func (s *StoreHealth) noLease() error {
	if err := s.Err(); err != nil {
		return fmt.Errorf("host has no lease in the store: %w", err)
	}
	return errors.New("host has no lease in the store")
}

// errMoveNeedsStore rejects a migration during a store outage.
var errMoveNeedsStore = errors.New("store outage: rooms cannot migrate without the store")

// unavailable reports a store outage: nothing can be saved, and no claim can be transferred.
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
