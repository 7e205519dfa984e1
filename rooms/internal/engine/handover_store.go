package engine

import (
	"context"
	"errors"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/rooms/internal/save/batch"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/handover"
	"github.com/limpet-games/limpet/snapshot/storeloss"
)

// A handover file belongs to the store that its writer has used. It names that store's ID and its address:
//
//   - A store with the same ID is the same, wherever it is.
//   - One with another ID at the same address has lost its data, or was replaced. The file restores the rooms that it lacks,
//     and never replaces one that it has. The same goes for a file from before 0.12.0, which names no store.
//   - Any other store gets nothing, and the file stays. So does one with another ID that an import has filled: all its rooms have
//     returned to a backup, and rooms from the file would be ahead of the others.

var errOtherStore = errors.New("the rooms in shared memory belong to another store: to keep their latest changes, " +
	"stop this host and start it on that store")

var errRestoredStore = errors.New("the rooms in shared memory are from before the store was restored")

const storeIDPoll = 20 * time.Millisecond

// store identifies the host's store. Its ID is 0 before the first heartbeat.
func (ho *Handover) store() handover.Store {
	return handover.Store{ID: ho.health.StoreID(), Address: storeloss.ID(ho.cfg.StoreAddress)}
}

// hasStoreID waits until the ID of the host's store is known, and reports whether it is that of s.
func (ho *Handover) hasStoreID(ctx context.Context, s handover.Store) (bool, error) {
	for ho.health.StoreID() == 0 {
		if !retry.Sleep(ctx, storeIDPoll) {
			return false, context.Cause(ctx)
		}
	}
	return ho.health.StoreID() == s.ID, nil
}

// checkStore returns an error if a file that was written for s must be left alone.
func (ho *Handover) checkStore(ctx context.Context, s handover.Store) error {
	sameAddress := s.Address == ho.store().Address
	if s.ID == 0 || sameAddress && ho.cfg.Inherited != nil { // a restart in place has written the file just now
		return nil
	}
	if same, err := ho.hasStoreID(ctx, s); same || err != nil {
		return err
	}
	if !sameAddress {
		return errOtherStore
	}
	store, mayBeImported := snapshot.Unsealed(ho.cfg.Store).(importable)
	if !mayBeImported {
		return nil
	}
	if imported, err := ho.isImported(ctx, store); err != nil {
		return err
	} else if !imported {
		ho.health.Loss.Replaced(s.ID)
		return nil
	}
	return errRestoredStore
}

// importable is a store that an import can fill.
type importable interface {
	Imported(context.Context) (bool, error)
}

// isImported reports whether an import has filled the host's store. It retries until the store responds.
func (ho *Handover) isImported(ctx context.Context, store importable) (bool, error) {
	for range batch.Backoff.Attempts(ctx) {
		imported, err := store.Imported(ctx)
		if err == nil {
			return imported, nil
		}
		ho.log.Warn().Err(err).Msg("rooms of the previous process remain in shared memory: cannot tell whether the store was restored")
	}
	return false, context.Cause(ctx)
}

// checkRestore returns an error if a claim from the store s, which the host's store lacks, would replace an unrelated room.
func (ho *Handover) checkRestore(ctx context.Context, s handover.Store, c snapshot.Claim) error {
	if same, err := ho.hasStoreID(ctx, s); same || err != nil {
		return err
	}
	for range batch.Backoff.Attempts(ctx) {
		l, err := ho.claims.Load(ctx, c.Room)
		switch {
		case err != nil, errors.Is(l.Err, snapshot.ErrUnknown):
		case errors.Is(l.Err, snapshot.ErrNoRoom), l.Closed, l.Claim.Incarnation == c.Incarnation:
			return nil
		default:
			ho.log.Error().Str("room", string(c.Room)).Msg("room in shared memory is dropped: the store was replaced, and has another of its name")
			return snapshot.ErrFenced
		}
	}
	return context.Cause(ctx)
}
