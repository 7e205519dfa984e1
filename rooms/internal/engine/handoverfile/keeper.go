// Package handoverfile decides whether a host may use the rooms that its previous process has left in shared memory. Package
// handover has the file's format.
//
// A file belongs to the store that its writer has used. It names that store's ID and its address:
//
//   - A store with the same ID is the same, wherever it is.
//   - One with another ID at the same address has lost its data, or was replaced. The file restores the rooms that it lacks,
//     and never replaces one that it has. The same goes for a file from before 0.12.0, which names no store.
//   - Any other store gets nothing, and the file stays. So does one with another ID that an import has filled: all its rooms have
//     returned to a backup, and rooms from the file would be ahead of the others.
package handoverfile

import (
	"context"
	"errors"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/rooms/internal/save/batch"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/handover"
	"github.com/limpet-games/limpet/snapshot/storeloss"
	"github.com/limpet-games/limpet/wire"
)

// Config configures a Keeper.
type Config struct {
	Path      string
	Inherited bool // this process has begun with a restart in place

	Store        snapshot.Store
	StoreAddress string
	StoreID      func() uint32 // 0 until it is known
	Load         func(context.Context, wire.RoomID) (snapshot.LoadResult, error)
	// Replaced is called with the ID of the file's store, if another has taken its place.
	Replaced func(was uint32)

	Log zerolog.Logger
}

// Keeper guards one host's file. Its methods are safe for concurrent use.
type Keeper struct {
	cfg Config
}

// New returns the keeper of the file at cfg.Path.
func New(cfg Config) *Keeper { return &Keeper{cfg} }

var errOtherStore = errors.New("the rooms in shared memory belong to another store: to keep their latest changes, " +
	"stop this host and start it on that store")

var errRestoredStore = errors.New("the rooms in shared memory are from before the store was restored")

const storeIDPoll = 20 * time.Millisecond

// Store identifies the host's store. Its ID is 0 before the first heartbeat.
func (k *Keeper) Store() handover.Store {
	return handover.Store{ID: k.cfg.StoreID(), Address: storeloss.ID(k.cfg.StoreAddress)}
}

// hasStoreID waits until the ID of the host's store is known, and reports whether it is that of s.
func (k *Keeper) hasStoreID(ctx context.Context, s handover.Store) (bool, error) {
	for k.cfg.StoreID() == 0 {
		if !retry.Sleep(ctx, storeIDPoll) {
			return false, context.Cause(ctx)
		}
	}
	return k.cfg.StoreID() == s.ID, nil
}

// Take takes ownership of the file, which has the given header, unless it must be left alone.
func (k *Keeper) Take(ctx context.Context, head handover.Header) (*handover.Reader, error) {
	if err := k.checkStore(ctx, head.Store); err != nil {
		return nil, err
	}
	return handover.Take(k.cfg.Path)
}

// checkStore returns an error if a file that was written for s must be left alone.
func (k *Keeper) checkStore(ctx context.Context, s handover.Store) error {
	sameAddress := s.Address == k.Store().Address
	if s.ID == 0 || sameAddress && k.cfg.Inherited { // a restart in place has written the file just now
		return nil
	}
	if same, err := k.hasStoreID(ctx, s); same || err != nil {
		return err
	}
	if !sameAddress {
		return errOtherStore
	}
	store, mayBeImported := snapshot.Unsealed(k.cfg.Store).(importable)
	if !mayBeImported {
		return nil
	}
	if imported, err := k.isImported(ctx, store); err != nil {
		return err
	} else if !imported {
		k.cfg.Replaced(s.ID)
		return nil
	}
	return errRestoredStore
}

// importable is a store that an import can fill.
type importable interface {
	Imported(context.Context) (bool, error)
}

// isImported reports whether an import has filled the host's store. It retries until the store responds.
func (k *Keeper) isImported(ctx context.Context, store importable) (bool, error) {
	for range batch.Backoff.Attempts(ctx) {
		imported, err := store.Imported(ctx)
		if err == nil {
			return imported, nil
		}
		k.cfg.Log.Warn().Err(err).Msg("rooms of the previous process remain in shared memory: cannot tell whether the store was restored")
	}
	return false, context.Cause(ctx)
}

// CheckRestore returns an error if a claim from the store s, which the host's store lacks, would replace an unrelated room.
func (k *Keeper) CheckRestore(ctx context.Context, s handover.Store, c snapshot.Claim) error {
	if same, err := k.hasStoreID(ctx, s); same || err != nil {
		return err
	}
	for range batch.Backoff.Attempts(ctx) {
		l, err := k.cfg.Load(ctx, c.Room)
		switch {
		case err != nil, errors.Is(l.Err, snapshot.ErrUnknown):
		case errors.Is(l.Err, snapshot.ErrNoRoom), l.Closed, l.Claim.Incarnation == c.Incarnation:
			return nil
		default:
			k.cfg.Log.Error().Str("room", string(c.Room)).Msg("room in shared memory is dropped: the store was replaced, and has another of its name")
			return snapshot.ErrFenced
		}
	}
	return context.Cause(ctx)
}
