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

// roomCopies is not covered by the schema version. Because of the underscore, an export by 0.10.0 skips the table
// instead of rejecting the file.
const roomCopies = `
CREATE TABLE IF NOT EXISTS _room_copy (
	name TEXT NOT NULL,
	key TEXT NOT NULL,
	expires INTEGER NOT NULL,
	data BLOB NOT NULL,
	PRIMARY KEY (name, key)
);
CREATE INDEX IF NOT EXISTS _room_copy_expires ON _room_copy (expires);
`

const (
	expireCopies = "DELETE FROM _room_copy WHERE rowid IN (SELECT rowid FROM _room_copy WHERE expires <= ? LIMIT +?)"
	// copiesExpiredAtOnce is how many more copies a call may delete than it adds.
	copiesExpiredAtOnce = 256
)

// PutCopies implements [snapshot.Copies].
func (s *Store) PutCopies(ctx context.Context, copies []snapshot.Copy) error {
	err := s.change(ctx, func(tx *conn) error {
		for _, c := range copies {
			if err := putCopy(tx, c); err != nil {
				return err
			}
		}
		if s.damage.blocking.Load() {
			return nil
		}
		return tx.Exec(expireCopies, s.clock(), copiesExpiredAtOnce+len(copies))
	})
	if err != nil {
		return fmt.Errorf("store copies: %w", err)
	}
	return nil
}

func putCopy(tx *conn, c snapshot.Copy) error {
	if len(c.Data) == 0 {
		return tx.Exec("DELETE FROM _room_copy WHERE name = ? AND key = ?", string(c.Room), c.Key)
	}
	return tx.Exec("INSERT OR IGNORE INTO _room_copy (name, key, expires, data) VALUES (?, ?, ?, ?)",
		string(c.Room), c.Key, c.Expires.UnixMilli(), c.Data)
}

// ListCopies implements [snapshot.Copies].
func (s *Store) ListCopies(ctx context.Context, rooms []wire.RoomID) ([][]snapshot.Copy, error) {
	all := make([][]snapshot.Copy, len(rooms))
	err := s.viewTable(ctx, "_room_copy", func(c *conn) (err error) {
		for i := 0; i < len(rooms) && err == nil; i++ {
			all[i], err = s.listCopies(c, rooms[i])
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("list copies: %w", err)
	}
	return all, nil
}

func (s *Store) listCopies(c *conn, room wire.RoomID) (all []snapshot.Copy, err error) {
	rows := c.Query("SELECT key, expires FROM _room_copy WHERE name = ? AND +expires > ?", string(room), s.clock())
	defer rows.Close()
	for rows.Next() {
		var key string
		var expires int64
		if err := rows.Scan(&key, &expires); err != nil {
			return nil, err
		}
		all = append(all, snapshot.Copy{Room: room, Key: key, Expires: time.UnixMilli(expires)})
	}
	return all, rows.Err()
}

// LoadCopy implements [snapshot.Copies].
func (s *Store) LoadCopy(ctx context.Context, of snapshot.Copy) ([]byte, error) {
	var data []byte
	err := s.view(ctx, func(c *conn) error {
		return c.QueryRow("SELECT data FROM _room_copy WHERE name = ? AND key = ?", string(of.Room), of.Key).Scan(&data)
	})
	switch {
	case errors.Is(err, sql.ErrNoRows):
		return nil, snapshot.ErrNoCopy
	case err != nil:
		return nil, fmt.Errorf("load copy of %s: %w", of.Room, err)
	}
	return data, nil
}
