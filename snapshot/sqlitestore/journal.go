package sqlitestore

import (
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

func dropJournal(tx *conn, room wire.RoomID) error {
	return tx.Exec("DELETE FROM journal WHERE name = ?", string(room))
}

// readJournal adds a room's entries after j.Base to j. It stops at one that is damaged or follows a gap, and reports that.
func (l layout) readJournal(tx *conn, room wire.RoomID, j *snapshot.Journal) (damaged bool, err error) {
	const unchecked = -1
	query := "SELECT n, entry, coalesce(sum, -1) FROM journal WHERE name = ? AND n > ? ORDER BY n"
	if l < withWitnesses {
		query = "SELECT n, entry, -1 FROM journal WHERE name = ? AND n > ? ORDER BY n"
	}
	rows := tx.Query(query, string(room), int64(j.Base))
	defer rows.Close()
	for rows.Next() {
		var n uint64
		var entry []byte
		var sum int64
		if err := rows.Scan(&n, &entry, &sum); err != nil {
			return false, err
		}
		intact := sum == unchecked || sum == entrySum(room, n, entry)
		if !intact || n != j.Last()+1 {
			return true, nil
		}
		j.Entries = append(j.Entries, entry)
	}
	return false, rows.Err()
}

// cutJournal sets the entries aside that follow those of r, and accepts their loss.
func cutJournal(tx *conn, r row) error {
	if err := setEntriesAside(tx, snapshot.MendRequest{Claim: r.claim(), Entry: r.journal.Last() + 1}); err != nil {
		return err
	}
	return witness(tx, r.name, r.version())
}
