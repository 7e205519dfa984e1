package sqlitestore

import (
	"context"
	"fmt"

	"github.com/limpet-games/limpet/internal/storedump"
)

var _ storedump.Target = (*Mirror)(nil)

// AddMissing implements [storedump.Target], for a store that has just been repaired. No host may be using it.
func (m *Mirror) AddMissing(ctx context.Context, records []storedump.Record) (added int, err error) {
	err = m.db.update(ctx, func() error {
		first := 0 // of the next room's entries
		for i, record := range records {
			var err error
			switch r := record.(type) {
			case storedump.Entry:
				continue
			case storedump.Room:
				var has bool
				if err = m.db.conn.QueryRow(selectHasRoom, string(r.Claim.Room), int64(r.Claim.Epoch)).Scan(&has); err == nil && !has {
					_, err = m.put(storedump.Part{Kind: storedump.RoomPart, Name: string(r.Claim.Room)}, records[first:i+1])
					added++
				}
			case storedump.Reminder:
				err = m.addRow(r, string(r.Room), int64(r.Incarnation))
			case storedump.Receipts:
				err = m.addRow(r, string(r.Room))
			case storedump.Copy:
				err = m.addRow(r, string(r.Room))
			case storedump.Lease:
				err = m.addRow(r, string(r.Holder))
			default:
				err = fmt.Errorf("cannot add a record of type %T", record)
			}
			if err != nil {
				return err
			}
			first = i + 1
		}
		return nil
	})
	return added, err
}

const selectHasRoom = `SELECT EXISTS (SELECT 1 FROM room WHERE name = ? AND epoch >= ? AND
	(NOT owed OR closed OR data IS NOT NULL OR base > 0 OR EXISTS (SELECT 1 FROM journal WHERE journal.name = room.name)))`

// addRow stores a record that is one row, unless its key is taken.
func (m *Mirror) addRow(record storedump.Record, owner ...any) error {
	rows, err := rowsOf([]storedump.Record{record})
	for table, one := range rows {
		err = m.db.conn.Exec(table.insert, append(owner, one[0]...)...)
	}
	return err
}
