package memstore

import (
	"context"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/recent"
	"github.com/limpet-games/limpet/snapshot"
)

// maxEnded is how many ended leases a client remembers. Like a client of Redis it does not look them up again, even if
// a rollback has revived them.
const maxEnded = 8

func (s *Store) alive(h snapshot.Holder) bool { return time.Now().Before(s.data.leases[h]) }

func (c *Client) endLease(h snapshot.Holder) {
	c.store.data.leases[h] = time.Time{}
	if !slices.Contains(c.ended, h) {
		c.ended = recent.Append(c.ended, h, maxEnded)
	}
}

// hasEnded reports whether a lease has ended, and makes that final.
func (c *Client) hasEnded(h snapshot.Holder) bool {
	if slices.Contains(c.ended, h) {
		return true
	}
	if c.store.alive(h) {
		return false
	}
	c.endLease(h)
	return true
}

// TakeLease implements snapshot.Store.
func (c *Client) TakeLease(ctx context.Context, h snapshot.Holder, ttl time.Duration) error {
	if err := snapshot.CheckLease(h, ttl); err != nil {
		return err
	}
	return exec(ctx, c, "TakeLease", func(s *Store) error {
		if _, seen := s.data.leases[h]; seen {
			return snapshot.ErrLeaseEnded
		}
		s.data.leases[h] = time.Now().Add(ttl)
		return nil
	})
}

// RenewLease implements snapshot.Store.
func (c *Client) RenewLease(ctx context.Context, h snapshot.Holder, ttl time.Duration) error {
	if err := snapshot.CheckLease(h, ttl); err != nil {
		return err
	}
	return exec(ctx, c, "RenewLease", func(s *Store) error {
		if !s.alive(h) {
			return snapshot.ErrLeaseEnded
		}
		s.data.leases[h] = time.Now().Add(ttl)
		return nil
	})
}

// EndLease implements snapshot.Store.
func (c *Client) EndLease(ctx context.Context, h snapshot.Holder) error {
	if err := h.Check(); err != nil {
		return err
	}
	return exec(ctx, c, "EndLease", func(*Store) error {
		c.endLease(h)
		return nil
	})
}

// LeaseAlive implements snapshot.Store.
func (c *Client) LeaseAlive(ctx context.Context, h snapshot.Holder) (bool, error) {
	if err := h.Check(); err != nil {
		return false, err
	}
	return call(ctx, c, "LeaseAlive", func(s *Store) (bool, error) { return s.alive(h), nil })
}

// Beat implements snapshot.Store.
func (c *Client) Beat(ctx context.Context, process string, n uint64) (snapshot.Beat, error) {
	return call(ctx, c, "Beat", func(s *Store) (snapshot.Beat, error) {
		last := s.data.beats[process]
		if n > last {
			s.data.beats[process] = n
		}
		return snapshot.Beat{Mark: s.mark, Last: last, Time: s.clock(), Server: s.server}, nil
	})
}
