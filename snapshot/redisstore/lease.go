package redisstore

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/limpet-games/limpet/internal/base/sys/recent"
	"github.com/limpet-games/limpet/snapshot"
)

// TakeLease implements [snapshot.Store]. The lease's key expires, but a marker key outlives it, so that an ended lease
// cannot be taken again.
func (s *Store) TakeLease(ctx context.Context, h snapshot.Holder, ttl time.Duration) error {
	if err := snapshot.CheckLease(h, ttl); err != nil {
		return fmt.Errorf("take lease: %w", err)
	}
	word, err := s.leaseScript(ctx, takeLeaseScript, h, ttl.Milliseconds(), leaseMarkerTTL.Milliseconds())
	if err != nil {
		return fmt.Errorf("take lease of %s: %w", h, err)
	}
	if word != "OK" {
		return fmt.Errorf("take lease of %s: %w", h, snapshot.ErrLeaseEnded)
	}
	return nil
}

// RenewLease implements [snapshot.Store] by extending the expiry of the lease's key.
func (s *Store) RenewLease(ctx context.Context, h snapshot.Holder, ttl time.Duration) error {
	if err := snapshot.CheckLease(h, ttl); err != nil {
		return fmt.Errorf("renew lease: %w", err)
	}
	ctx, cancel := snapshot.WithDeadline(ctx)
	defer cancel()
	there, err := s.client.PExpire(exempt(ctx), s.leaseKeys(h)[0], ttl).Result() // a shard that is only slow costs no lease
	if err != nil {
		return fmt.Errorf("renew lease of %s: %w", h, explained(err))
	}
	if !there {
		return fmt.Errorf("renew lease of %s: %w", h, snapshot.ErrLeaseEnded)
	}
	return nil
}

// EndLease implements [snapshot.Store]. It ends a lease permanently, even one that was never taken.
func (s *Store) EndLease(ctx context.Context, h snapshot.Holder) error {
	if err := h.Check(); err != nil {
		return fmt.Errorf("end lease: %w", err)
	}
	if _, err := s.leaseScript(ctx, endLeaseScript, h, leaseMarkerTTL.Milliseconds(), "end"); err != nil {
		return fmt.Errorf("end lease of %s: %w", h, err)
	}
	s.ended.add(h)
	return nil
}

// LeaseAlive implements [snapshot.Store] by checking that the lease's key exists.
func (s *Store) LeaseAlive(ctx context.Context, h snapshot.Holder) (bool, error) {
	if err := h.Check(); err != nil {
		return false, fmt.Errorf("look up lease: %w", err)
	}
	ctx, cancel := snapshot.WithDeadline(ctx)
	defer cancel()
	n, err := s.client.Exists(ctx, s.leaseKeys(h)[0]).Result()
	if err != nil {
		return false, fmt.Errorf("look up lease of %s: %w", h, explained(err))
	}
	return n == 1, nil
}

func (s *Store) leaseScript(ctx context.Context, sc *redis.Script, h snapshot.Holder, args ...any) (string, error) {
	ctx, cancel := snapshot.WithDeadline(ctx)
	defer cancel()
	c := &call{script: sc, keys: s.leaseKeys(h), args: args}
	s.pipeline(ctx, []*call{c})
	return c.word()
}

// probe determines which holders' leases have ended, and makes that permanent: a process that claimed a room before
// taking its lease can no longer take it. failed has the holders whose check failed.
func (s *Store) probe(ctx context.Context, holders []snapshot.Holder) (ended map[snapshot.Holder]bool, failed map[snapshot.Holder]error) {
	ended, failed = make(map[snapshot.Holder]bool), make(map[snapshot.Holder]error)
	calls := make([]*call, len(holders))
	for i, h := range holders {
		calls[i] = &call{script: endLeaseScript, keys: s.leaseKeys(h), args: []any{leaseMarkerTTL.Milliseconds(), "probe"}}
	}
	s.pipeline(ctx, calls)
	for i, h := range holders {
		word, err := calls[i].word()
		if err != nil {
			failed[h] = err
		} else if ended[h] = word == "ENDED"; ended[h] {
			s.ended.add(h)
		}
	}
	return ended, failed
}

// endedHolders caches the most recent holders that are known to have ended, so that the failover of a crashed host's
// rooms checks its lease only once.
type endedHolders struct {
	mu   sync.Mutex
	last []snapshot.Holder // guarded by mu
}

const maxEndedHolders = 8

func (e *endedHolders) add(h snapshot.Holder) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if !slices.Contains(e.last, h) {
		e.last = recent.Append(e.last, h, maxEndedHolders)
	}
}

func (e *endedHolders) list() []snapshot.Holder {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.Clone(e.last)
}
