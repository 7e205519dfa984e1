package memstore

import (
	"bytes"
	"context"
	"slices"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// AddReceipts implements snapshot.Receipts.
func (c *Client) AddReceipts(ctx context.Context, room wire.RoomID, b snapshot.ReceiptBatch) error {
	b.Expires, b.Data = time.UnixMilli(b.Expires.UnixMilli()), bytes.Clone(b.Data)
	return exec(ctx, c, "AddReceipts", func(s *Store) error {
		s.data.receipts[room] = append(s.receipts(room, func(id uint64) bool { return id == b.ID }), b)
		return nil
	})
}

// LoadReceipts implements snapshot.Receipts.
func (c *Client) LoadReceipts(ctx context.Context, room wire.RoomID, skip func(uint64) bool) ([]snapshot.ReceiptBatch, error) {
	return call(ctx, c, "LoadReceipts", func(s *Store) ([]snapshot.ReceiptBatch, error) {
		all := s.receipts(room, skip)
		for i := range all {
			all[i].Data = bytes.Clone(all[i].Data)
		}
		return all, nil
	})
}

// receipts returns a new list of the room's batches that have not expired and are not skipped.
func (s *Store) receipts(room wire.RoomID, skip func(uint64) bool) []snapshot.ReceiptBatch {
	now := s.clock()
	return slices.DeleteFunc(slices.Clone(s.data.receipts[room]), func(b snapshot.ReceiptBatch) bool {
		return !b.Expires.After(now) || skip(b.ID)
	})
}
