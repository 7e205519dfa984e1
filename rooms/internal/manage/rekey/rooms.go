package rekey

import (
	"context"
	"errors"
	"fmt"

	"golang.org/x/sync/errgroup"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

const (
	roomsPerPage = 128
	roomsAtOnce  = 16
)

// receiptSuffixes follow a room's name in the names under which hosts store receipts for it.
var receiptSuffixes = []wire.RoomID{"", "/unused", "/outcomes", "/archived"}

// CheckRooms is like CheckTables, for what the store keeps beside open and recently closed rooms: archives, copies and
// receipts. It reads them all, unless there are no keys.
func (k *Keeper) CheckRooms(ctx context.Context) (unreadable []error, err error) {
	for cursor, more := "", k.sealer != nil; more; more = cursor != "" {
		if cursor, err = k.openPage(ctx, cursor); err != nil {
			return nil, err
		}
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.inRooms.Count > 0 {
		unreadable = append(unreadable, k.inRooms)
	}
	return unreadable, nil
}

// openPage opens the records of one page of rooms. Failures to unseal reach noteUnreadable, and are not returned.
func (k *Keeper) openPage(ctx context.Context, cursor string) (next string, err error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	page, next, err := k.cfg.Store.List(ctx, cursor, roomsPerPage)
	if err != nil {
		return "", err
	}
	var all errgroup.Group
	all.SetLimit(roomsAtOnce)
	for _, e := range page {
		all.Go(func() error {
			if snapshot.IsAside(e.Claim.Room) {
				return k.openArchive(ctx, e.Claim.Room)
			}
			return errors.Join(k.openCopies(ctx, e.Claim.Room), k.openReceipts(ctx, e.Claim.Room))
		})
	}
	return next, all.Wait()
}

func (k *Keeper) openArchive(ctx context.Context, id wire.RoomID) error {
	opened, err := k.cfg.Store.Load(ctx, []wire.RoomID{id})
	if err != nil {
		return err
	}
	// A room may have been archived because it is damaged, which no key mends.
	if cause := opened[0].Err; errors.Is(cause, snapshot.ErrNoKey) || errors.Is(cause, snapshot.ErrUnsealed) {
		k.noteUnreadable("", fmt.Errorf("open archive %s: %w", id, cause))
	}
	return nil
}

func (k *Keeper) openCopies(ctx context.Context, id wire.RoomID) error {
	listed, err := k.cfg.Store.ListCopies(ctx, []wire.RoomID{id})
	if err != nil {
		return err
	}
	for _, c := range listed[0] {
		if _, err := k.cfg.Store.LoadCopy(ctx, c); ofStore(err) != nil && !errors.Is(err, snapshot.ErrNoCopy) {
			return err
		}
	}
	return nil
}

func (k *Keeper) openReceipts(ctx context.Context, id wire.RoomID) error {
	for _, suffix := range receiptSuffixes {
		if _, err := k.cfg.Store.LoadReceipts(ctx, id+suffix, func(uint64) bool { return false }); ofStore(err) != nil {
			return err
		}
	}
	return nil
}
