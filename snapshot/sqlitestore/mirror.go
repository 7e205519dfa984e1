package sqlitestore

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/limpet-games/limpet/snapshot/storedump"
)

// Mirror is public only for backups and restores. It writes the parts of another store to a SQLite store that no
// host uses. It changes only the rows that differ, so a [ChangeLog] has only true changes. It is not safe for concurrent use.
type Mirror struct {
	db *ChangeLog // only for its connection and its transactions
}

// OpenMirror opens the store in dir, or creates it.
func OpenMirror(ctx context.Context, dir string) (*Mirror, error) {
	if _, err := os.Stat(filepath.Join(dir, FileName)); errors.Is(err, fs.ErrNotExist) {
		store, err := Open(ctx, dir, Config{})
		if err == nil {
			err = store.Shut()
		}
		if err != nil {
			return nil, err
		}
	}
	db, err := connectLog(dir)
	if err != nil {
		return nil, fmt.Errorf("open the store in %s: %w", dir, plain(err))
	}
	return &Mirror{db}, nil
}

// Close closes the store.
func (m *Mirror) Close() error { return m.db.Close() }

// mirroredTable holds the records of one type. A part's rows begin with its owner columns.
type mirroredTable struct {
	kind storedump.PartKind
	// The statements. selectItems and removeItem are empty if a part has at most one row here.
	insert, upsert, removeAll, selectItems, removeItem string
}

// mirrored returns a table whose primary key is the owner columns, and item unless that is empty. Columns are separated by commas.
func mirrored(kind storedump.PartKind, table, owner, item, values string) *mirroredTable {
	list := func(columns string) string { return parameters(1 + strings.Count(columns, ",")) }
	t, key := &mirroredTable{kind: kind}, owner
	owned := fmt.Sprintf("FROM %s WHERE (%s) = (%s)", table, owner, list(owner))
	t.removeAll = "DELETE " + owned
	if item != "" {
		key += "," + item
		t.selectItems, t.removeItem = "SELECT "+item+" "+owned, t.removeAll+" AND "+item+" = ?"
	}
	t.insert = fmt.Sprintf("INSERT OR IGNORE INTO %s (%s,%s) VALUES (%s)", table, key, values, list(key+","+values))
	proposed := "excluded." + strings.ReplaceAll(values, ",", ",excluded.")
	t.upsert = fmt.Sprintf("INSERT INTO %[1]s (%[2]s,%[3]s) VALUES (%[4]s) ON CONFLICT (%[2]s) DO UPDATE SET (%[3]s) = (%[5]s) WHERE (%[3]s) IS NOT (%[5]s)",
		table, key, values, list(key+","+values), proposed)
	return t
}

var (
	mirroredRows      = mirrored(storedump.TablePart, "shared_row", "tab", "name", "data")
	mirroredLeases    = mirrored(storedump.LeasePart, "lease", "holder", "", "expires,seen")
	mirroredReminders = mirrored(storedump.ReminderPart, "reminder", "name,incarnation", "", "kind,due,data")
	mirroredJournals  = mirrored(storedump.RoomPart, "journal", "name", "n", "entry")
	mirroredRooms     = mirrored(storedump.RoomPart, "room", "name", "", "incarnation,epoch,nonce,created,holder,seq,closed,data,base,noted,note,owed")
	mirroredReceipts  = mirrored(storedump.ReceiptsPart, "receipt_batch", "name", "id", "expires,data")
	mirroredCopies    = mirrored(storedump.CopiesPart, "_room_copy", "name", "key", "expires,data")

	mirroredTables = []*mirroredTable{mirroredRows, mirroredLeases, mirroredReminders, mirroredJournals, mirroredRooms, mirroredReceipts, mirroredCopies}
)

// selectNames has, for each kind of parts, the query of their names.
var selectNames = [...]string{
	storedump.TablePart:    "SELECT DISTINCT tab FROM shared_row",
	storedump.LeasePart:    "SELECT holder FROM lease",
	storedump.ReminderPart: "SELECT name || '@' || incarnation FROM reminder",
	storedump.RoomPart:     "SELECT name FROM room",
	storedump.ReceiptsPart: "SELECT DISTINCT name FROM receipt_batch",
	storedump.CopiesPart:   "SELECT DISTINCT name FROM _room_copy",
}

// Parts returns the parts that the mirror has.
func (m *Mirror) Parts(ctx context.Context) (parts []storedump.Part, err error) {
	err = m.db.view(ctx, func() error {
		for kind, query := range selectNames {
			names, err := column[string](m.db.conn, query)
			if err != nil {
				return err
			}
			for _, name := range names {
				parts = append(parts, storedump.Part{Kind: storedump.PartKind(kind), Name: name})
			}
		}
		return nil
	})
	return parts, err
}

// Put replaces each part with its records, in one transaction. It returns the indexes of the parts that have differed.
func (m *Mirror) Put(ctx context.Context, parts []storedump.Part, records [][]storedump.Record) (changed []int, err error) {
	err = m.db.update(ctx, func() error {
		if err := m.db.conn.Script("PRAGMA wal_autocheckpoint = 1000"); err != nil { // there is no host to make the checkpoints
			return err
		}
		for i, part := range parts {
			switch differed, err := m.put(part, records[i]); {
			case err != nil:
				return fmt.Errorf("write the data of %s: %w", part.Name, err)
			case differed:
				changed = append(changed, i)
			}
		}
		return nil
	})
	return changed, err
}

func (m *Mirror) put(part storedump.Part, records []storedump.Record) (differed bool, err error) {
	owner := []any{part.Name}
	if part.Kind == storedump.ReminderPart {
		room, incarnation, err := part.Reminder()
		if err != nil {
			return false, err
		}
		owner = []any{string(room), int64(incarnation)}
	}
	rows, err := rowsOf(records)
	if err != nil {
		return false, err
	}
	for _, t := range mirroredTables {
		if t.kind != part.Kind {
			continue
		}
		changes, err := t.replace(m.db.conn, owner, rows[t])
		if err != nil {
			return false, err
		}
		differed = differed || changes > 0
	}
	if differed && part.Kind == storedump.RoomPart { // the other store may go back in time, which a witness would call damage
		err = m.db.conn.Exec("DELETE FROM _witness WHERE name = ?", part.Name)
	}
	return differed, err
}

// replace makes rows the only ones of an owner, and returns the number of changes.
func (t *mirroredTable) replace(c *conn, owner []any, rows [][]any) (changes int64, err error) {
	exec := func(statement string, args ...any) {
		if err == nil {
			err = c.Exec(statement, append(owner[:len(owner):len(owner)], args...)...)
			changes += c.Changes()
		}
	}
	if len(rows) == 0 {
		exec(t.removeAll)
	} else if t.selectItems != "" {
		kept := map[any]bool{}
		for _, row := range rows {
			kept[row[0]] = true
		}
		var stored [][]any
		stored, err = selectValues(c, t.selectItems, owner...)
		for _, item := range stored {
			if !kept[item[0]] {
				exec(t.removeItem, item[0])
			}
		}
	}
	for _, row := range rows {
		exec(t.upsert, row...)
	}
	return changes, err
}

// rowsOf returns the rows of one part by table, without their owner columns.
func rowsOf(records []storedump.Record) (map[*mirroredTable][][]any, error) {
	rows := map[*mirroredTable][][]any{}
	add := func(t *mirroredTable, values ...any) { rows[t] = append(rows[t], values) }
	var entries [][]byte
	for _, record := range records {
		switch r := record.(type) {
		case storedump.Row:
			add(mirroredRows, r.Name, notNull(r.Data))
		case storedump.Lease:
			add(mirroredLeases, r.Expires.UnixMilli(), int64(1)) // renewed long ago, so that it does not pass for a process's
		case storedump.Reminder:
			add(mirroredReminders, r.Room.Kind(), r.At.UnixMilli(), r.Data)
		case storedump.Entry:
			entries = append(entries, r.Data)
		case storedump.Room:
			for i, entry := range entries {
				add(mirroredJournals, int64(r.Base)+1+int64(i), notNull(entry))
			}
			var closed int64
			if !r.Closed.IsZero() {
				closed = r.Closed.UnixMilli()
			}
			add(mirroredRooms, int64(r.Claim.Incarnation), int64(r.Claim.Epoch), int64(r.Claim.Nonce), r.Created, string(r.Holder), int64(r.Seq),
				closed, r.Data, int64(r.Base), int64(r.Noted), r.Note, r.Owed)
		case storedump.Receipts:
			add(mirroredReceipts, int64(r.ID), r.Expires.UnixMilli(), notNull(r.Data))
		case storedump.Copy:
			add(mirroredCopies, r.Key, r.Expires.UnixMilli(), notNull(r.Data))
		default:
			return nil, fmt.Errorf("cannot mirror a record of type %T", record)
		}
	}
	return rows, nil
}
