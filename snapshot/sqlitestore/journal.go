package sqlitestore

import (
	"context"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// Append implements [snapshot.Store].
func (s *Store) Append(ctx context.Context, reqs []snapshot.AppendRequest) ([]error, error) {
	return s.each(ctx, "append to journals", len(reqs), func(tx *conn, i int) (error, error) {
		r := reqs[i]
		if err := r.Check(); err != nil {
			return err, nil
		}
		return s.write.spool.append(tx, r, len(reqs))
	})
}

func dropJournal(tx *conn, room wire.RoomID) error {
	return tx.Exec("DELETE FROM journal WHERE name = ?", string(room))
}

func readJournal(tx *conn, room wire.RoomID, base int64) (snapshot.Journal, error) {
	j := snapshot.Journal{Base: uint64(base)}
	rows := tx.Query("SELECT entry FROM journal WHERE name = ? ORDER BY n", string(room))
	defer rows.Close()
	for rows.Next() {
		var e []byte
		if err := rows.Scan(&e); err != nil {
			return j, err
		}
		j.Entries = append(j.Entries, e)
	}
	return j, rows.Err()
}
