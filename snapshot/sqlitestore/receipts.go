package sqlitestore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// receipts, like reminders, is not covered by the schema version.
const receipts = `
CREATE TABLE IF NOT EXISTS receipt_batch (
	name TEXT NOT NULL,
	id INTEGER NOT NULL,
	expires INTEGER NOT NULL,
	data BLOB NOT NULL,
	PRIMARY KEY (name, id)
);
CREATE INDEX IF NOT EXISTS receipt_batch_expires ON receipt_batch (expires);
`

// AddReceipts implements [snapshot.Receipts]. It also deletes the expired batches of all rooms.
func (s *Store) AddReceipts(ctx context.Context, room wire.RoomID, b snapshot.ReceiptBatch) error {
	err := s.change(ctx, func(tx *conn) error {
		if !s.damage.blocking.Load() {
			if err := tx.Exec("DELETE FROM receipt_batch WHERE expires <= ?", s.clock()); err != nil {
				return err
			}
		}
		return tx.Exec("INSERT OR IGNORE INTO receipt_batch (name, id, expires, data) VALUES (?, ?, ?, ?)",
			string(room), int64(b.ID), b.Expires.UnixMilli(), b.Data)
	})
	if err != nil {
		return fmt.Errorf("add receipts of %s: %w", room, err)
	}
	return nil
}

// LoadReceipts implements [snapshot.Receipts]. It lists the batches first, and reads only those that are not skipped.
func (s *Store) LoadReceipts(ctx context.Context, room wire.RoomID, skip func(uint64) bool) (all []snapshot.ReceiptBatch, err error) {
	err = s.viewTable(ctx, "receipt_batch", func(c *conn) error {
		all = nil
		listed, err := s.listReceipts(c, room)
		if err != nil {
			return err
		}
		for _, b := range listed {
			if skip(b.ID) {
				continue
			}
			switch err := c.QueryRow("SELECT data FROM receipt_batch WHERE name = ? AND id = ?", string(room), int64(b.ID)).Scan(&b.Data); {
			case err == nil:
				all = append(all, b)
			case !errors.Is(err, sql.ErrNoRows): // otherwise it has just expired
				return err
			}
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("load receipts of %s: %w", room, err)
	}
	return all, nil
}

// listReceipts returns a room's batches without their data.
func (s *Store) listReceipts(c *conn, room wire.RoomID) (all []snapshot.ReceiptBatch, err error) {
	rows := c.Query("SELECT id, expires FROM receipt_batch WHERE name = ? AND expires > ?", string(room), s.clock())
	defer rows.Close()
	for rows.Next() {
		var id, expires int64
		if err := rows.Scan(&id, &expires); err != nil {
			return nil, err
		}
		all = append(all, snapshot.ReceiptBatch{ID: uint64(id), Expires: time.UnixMilli(expires)})
	}
	return all, rows.Err()
}
