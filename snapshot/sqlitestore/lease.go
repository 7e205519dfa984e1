package sqlitestore

import (
	"context"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/storedump"
)

// TakeLease implements [snapshot.Store]. It also deletes the rows of leases that ended long ago.
func (s *Store) TakeLease(ctx context.Context, h snapshot.Holder, ttl time.Duration) error {
	if err := snapshot.CheckLease(h, ttl); err != nil {
		return fmt.Errorf("take lease: %w", err)
	}
	var taken observedLease
	var added int64
	var isFirst bool
	err := s.changeLease(ctx, ttl, func(tx *conn) error {
		taken = s.grant(ttl)
		if err := tx.Exec("DELETE FROM lease WHERE seen < ? AND expires < ?", taken.seen-leaseMarkerTTL.Milliseconds(), taken.seen); err != nil {
			return err
		}
		err := tx.Exec("INSERT INTO lease (holder, expires, seen, spools, logs) VALUES (?1, ?2, ?3, ?3, TRUE) ON CONFLICT DO NOTHING", string(h), taken.expires, taken.seen)
		if added = tx.Changes(); err == nil && ttl <= storedump.MaxProcessLease {
			isFirst, err = markInUse(tx, s.path)
		}
		return err
	})
	if err == nil && isFirst {
		s.checkpoint(ctx)
	}
	if err == nil && added == 0 {
		err = snapshot.ErrLeaseEnded
	}
	if err != nil {
		return fmt.Errorf("take lease of %s: %w", h, err)
	}
	s.observed.put(h, taken)
	return nil
}

// RenewLease implements [snapshot.Store].
func (s *Store) RenewLease(ctx context.Context, h snapshot.Holder, ttl time.Duration) error {
	if err := snapshot.CheckLease(h, ttl); err != nil {
		return fmt.Errorf("renew lease: %w", err)
	}
	var gone bool
	var renewed observedLease
	err := s.changeLease(ctx, ttl, func(tx *conn) error {
		row, err := readLease(tx, h)
		switch gone = !s.runs(h, row); {
		case err != nil || row.expires == 0:
			return err
		case gone:
			return endLease(tx, h)
		}
		renewed = s.grant(ttl)
		return tx.Exec("UPDATE lease SET expires = ?1, seen = ?2, spools = ?2 WHERE holder = ?3", renewed.expires, renewed.seen, string(h))
	})
	if err == nil && gone {
		err = snapshot.ErrLeaseEnded
	}
	if err != nil {
		return fmt.Errorf("renew lease of %s: %w", h, err)
	}
	s.observed.put(h, renewed)
	return nil
}

// EndLease implements [snapshot.Store]. It ends a lease permanently, even one that was never taken.
func (s *Store) EndLease(ctx context.Context, h snapshot.Holder) error {
	if err := h.Check(); err != nil {
		return fmt.Errorf("end lease: %w", err)
	}
	err := s.changeLease(ctx, 0, func(tx *conn) error { return endLease(tx, h) })
	if err != nil {
		return fmt.Errorf("end lease of %s: %w", h, err)
	}
	return nil
}

// LeaseAlive implements [snapshot.Store]. If it finds the lease expired, it ends it permanently. An unknown holder can
// still take its lease afterwards.
func (s *Store) LeaseAlive(ctx context.Context, h snapshot.Holder) (bool, error) {
	if err := h.Check(); err != nil {
		return false, fmt.Errorf("look up lease: %w", err)
	}
	var row leaseRow
	err := s.view(ctx, func(c *conn) (err error) {
		row, err = readLease(c, h)
		return err
	})
	switch {
	case err != nil:
		return false, fmt.Errorf("look up lease of %s: %w", h, err)
	case s.runs(h, row):
		return true, nil
	case row.expires > 0:
		return false, s.EndLease(ctx, h)
	}
	return false, nil
}

// ended reports whether a lease has ended, and if so makes that permanent, so that neither a clock change nor a delayed
// TakeLease revives it.
func (s *Store) ended(tx *conn, h snapshot.Holder) (bool, error) {
	row, err := readLease(tx, h)
	if err != nil || s.runs(h, row) {
		return false, err
	}
	if row.expires == 0 && row.seen != 0 { // as for every room that was unloaded
		return true, nil
	}
	return true, endLease(tx, h)
}

func endLease(tx *conn, h snapshot.Holder) error {
	return tx.Exec("INSERT INTO lease (holder, expires, seen) VALUES (?, 0, ?) ON CONFLICT (holder) DO UPDATE SET expires = 0", string(h), nowMS())
}
