package snapshot

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/limpet-games/limpet/wire"
)

// Receipts is a Store that keeps the idempotency keys of a room's commands, and their answers, for a limited time.
// They belong to the room's name: they need no claim, and outlive the incarnation. Without it, a room's older keys are
// in its host's memory only.
type Receipts interface {
	// AddReceipts stores a batch. Repeating the call is safe.
	AddReceipts(ctx context.Context, room wire.RoomID, b ReceiptBatch) error
	// LoadReceipts returns a room's batches that have not expired, in no particular order. It calls skip once for each,
	// and omits those for which skip returns true.
	LoadReceipts(ctx context.Context, room wire.RoomID, skip func(id uint64) bool) ([]ReceiptBatch, error)
}

// ReceiptBatch is an immutable set of receipts. Batches of a room with the same ID are equal.
type ReceiptBatch struct {
	ID      uint64
	Expires time.Time // by the store's clock, in whole milliseconds
	Data    []byte    // not empty
}

// ReceiptsOf returns the receipts of a store, or nil if it keeps none.
func ReceiptsOf(s Store) Receipts {
	if sealed, ok := s.(*sealedStore); ok && ReceiptsOf(sealed.Store) == nil {
		return nil
	}
	r, _ := s.(Receipts)
	return r
}

// receiptsSeal names a batch for its seal, as a row of a table that can't exist.
func receiptsSeal(room wire.RoomID, id uint64) sealed {
	return rowOf(string(room), strconv.FormatUint(id, 10))
}

// AddReceipts seals a batch and stores it.
func (s *sealedStore) AddReceipts(ctx context.Context, room wire.RoomID, b ReceiptBatch) (err error) {
	if b.Data, err = s.keys.seal(receiptsSeal(room, b.ID), b.Data); err != nil {
		return fmt.Errorf("seal receipts of %s: %w", room, err)
	}
	return ReceiptsOf(s.Store).AddReceipts(ctx, room, b)
}

// LoadReceipts loads batches and opens them. It fails if one can't be opened.
func (s *sealedStore) LoadReceipts(ctx context.Context, room wire.RoomID, skip func(uint64) bool) ([]ReceiptBatch, error) {
	all, err := ReceiptsOf(s.Store).LoadReceipts(ctx, room, skip)
	if err != nil {
		return nil, err
	}
	for i, b := range all {
		if all[i].Data, err = s.keys.open(receiptsSeal(room, b.ID), b.Data); err != nil {
			return nil, fmt.Errorf("open receipts of %s: %w", room, err)
		}
	}
	return all, nil
}
