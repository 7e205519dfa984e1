package snapshot

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/limpet-games/limpet/wire"
)

// Receipts is the part of a [Store] that keeps the idempotency keys of a room's commands, and their responses, for a
// limited time. Receipts belong to the room's name: they need no claim, and outlive the incarnation.
type Receipts interface {
	// AddReceipts stores a batch. It is idempotent.
	AddReceipts(ctx context.Context, room wire.RoomID, b ReceiptBatch) error
	// LoadReceipts returns a room's unexpired batches, in no particular order. It calls skip once for each batch, and
	// omits those for which skip returns true.
	LoadReceipts(ctx context.Context, room wire.RoomID, skip func(id uint64) bool) ([]ReceiptBatch, error)
}

// ReceiptBatch is an immutable set of receipts. Two batches of a room that have the same ID are equal.
type ReceiptBatch struct {
	ID      uint64
	Expires time.Time // by the store's clock, in whole milliseconds
	Data    []byte    // not empty
}

// receiptsSeal identifies a batch for sealing, as a row of a table whose name is otherwise invalid.
func receiptsSeal(room wire.RoomID, id uint64) sealed {
	return rowOf(string(room), strconv.FormatUint(id, 10))
}

// AddReceipts seals a batch and stores it.
func (s *sealedStore) AddReceipts(ctx context.Context, room wire.RoomID, b ReceiptBatch) (err error) {
	if b.Data, err = s.keys.seal(receiptsSeal(room, b.ID), b.Data); err != nil {
		return fmt.Errorf("seal receipts of %s: %w", room, err)
	}
	return s.Store.AddReceipts(ctx, room, b)
}

// LoadReceipts loads batches and unseals them. It fails if any batch cannot be unsealed.
func (s *sealedStore) LoadReceipts(ctx context.Context, room wire.RoomID, skip func(uint64) bool) ([]ReceiptBatch, error) {
	all, err := s.Store.LoadReceipts(ctx, room, skip)
	if err != nil {
		return nil, err
	}
	for i, b := range all {
		if all[i].Data, err = s.openRecord("receipts", room, receiptsSeal(room, b.ID), b.Data); err != nil {
			return nil, err
		}
	}
	return all, nil
}
