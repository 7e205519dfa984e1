package sqlitestore

import (
	"context"
	"fmt"

	"github.com/limpet-games/limpet/snapshot/storedump"
)

var _ storedump.Target = (*Mirror)(nil)

// ReplaceRooms implements [storedump.Target], for a store that [Repair] has just seen. No host may be using it, so no room changes.
func (m *Mirror) ReplaceRooms(ctx context.Context, rooms []storedump.Replacement) (replaced []bool, err error) {
	err = m.db.update(ctx, func() error {
		for _, r := range rooms {
			var records []storedump.Record
			for _, entry := range r.Entries {
				records = append(records, storedump.Entry{Data: entry})
			}
			// Removing the room first also drops its checksums and its previous checkpoint.
			for _, records := range [][]storedump.Record{nil, append(records, r.Room)} {
				if _, err := m.put(storedump.Part{Kind: storedump.RoomPart, Name: string(r.Room.Claim.Room)}, records); err != nil {
					return err
				}
			}
			replaced = append(replaced, true)
		}
		return nil
	})
	return replaced, err
}

// AddMissing implements [storedump.Target].
func (m *Mirror) AddMissing(ctx context.Context, records []storedump.Record) error {
	return m.db.update(ctx, func() error {
		for _, record := range records {
			var err error
			switch r := record.(type) {
			case storedump.Reminder:
				if err = m.addRow(r, string(r.Room), int64(r.Incarnation)); err == nil {
					err = m.db.conn.Exec("UPDATE reminder SET due = ?1 WHERE name = ? AND incarnation = ? AND due > ?1",
						r.At.UnixMilli(), string(r.Room), int64(r.Incarnation))
				}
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
		}
		return nil
	})
}

// addRow stores a record that is one row, unless its key is taken.
func (m *Mirror) addRow(record storedump.Record, owner ...any) error {
	rows, err := rowsOf([]storedump.Record{record})
	for table, one := range rows {
		err = m.db.conn.Exec(table.insert, append(owner, one[0]...)...)
	}
	return err
}
