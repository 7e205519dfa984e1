package sqlitestore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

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
		return addEntries(tx, r)
	})
}

const journalBounds = `SELECT base, coalesce((SELECT max(n) FROM journal WHERE journal.name = room.name), base) FROM room
	WHERE name = ? AND epoch = ? AND nonce = ? AND closed = 0`

func addEntries(tx *conn, r snapshot.AppendRequest) (verdict, err error) {
	var base, last uint64
	err = tx.queryRow(journalBounds, string(r.Claim.Room), int64(r.Claim.Epoch), int64(r.Claim.Nonce)).Scan(&base, &last)
	if errors.Is(err, sql.ErrNoRows) {
		return checkClaim(tx, r.Claim, false) // for the reason
	} else if err != nil {
		return nil, err
	}
	have := last + 1 - r.First // entries of the request that are already stored
	switch {
	case r.First > last+1:
		return fmt.Errorf("%w: entry %d after %d", snapshot.ErrGap, r.First, last), nil
	case have >= uint64(len(r.Entries)):
		return nil, nil
	case last-base+uint64(len(r.Entries))-have > snapshot.MaxJournalEntries:
		return fmt.Errorf("%w: a journal has at most %d entries", snapshot.ErrTooBig, snapshot.MaxJournalEntries), nil
	}
	for i, e := range r.Entries[have:] {
		if e == nil {
			e = []byte{}
		}
		if _, err := tx.exec("INSERT INTO journal (name, n, entry) VALUES (?, ?, ?)",
			string(r.Claim.Room), int64(last)+1+int64(i), e); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// truncate deletes the entries that a checkpoint covers.
func truncate(tx *conn, r snapshot.SaveRequest) error {
	if r.Journal == 0 {
		return nil
	}
	if _, err := tx.exec("UPDATE room SET base = max(base, ?) WHERE name = ?", int64(r.Journal), string(r.Claim.Room)); err != nil {
		return err
	}
	_, err := tx.exec("DELETE FROM journal WHERE name = ? AND n <= ?", string(r.Claim.Room), int64(r.Journal))
	return err
}

func dropJournal(tx *conn, room wire.RoomID) error {
	_, err := tx.exec("DELETE FROM journal WHERE name = ?", string(room))
	return err
}

func readJournal(tx *conn, room wire.RoomID, base int64) (snapshot.Journal, error) {
	j := snapshot.Journal{Base: uint64(base)}
	rows, err := tx.query("SELECT entry FROM journal WHERE name = ? ORDER BY n", string(room))
	if err != nil {
		return j, err
	}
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
