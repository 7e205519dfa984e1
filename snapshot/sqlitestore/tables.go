package sqlitestore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strconv"

	"github.com/limpet-games/limpet/snapshot"
)

// tables, like reminders, is not covered by the schema version. The row with the empty name holds the table's revision.
const tables = `
CREATE TABLE IF NOT EXISTS shared_row (
	tab TEXT NOT NULL,
	name TEXT NOT NULL,
	data BLOB NOT NULL,
	PRIMARY KEY (tab, name)
) WITHOUT ROWID;
`

func revisionOf(q *conn, table string) (uint64, error) {
	var text string
	switch err := q.QueryRow("SELECT data FROM shared_row WHERE tab = ? AND name = ''", table).Scan(&text); {
	case errors.Is(err, sql.ErrNoRows):
		return 0, nil
	case err != nil:
		return 0, err
	}
	return strconv.ParseUint(text, 10, 64)
}

// Table implements [snapshot.Tables].
func (s *Store) Table(ctx context.Context, name string, known uint64) (t snapshot.Table, err error) {
	if err := snapshot.CheckTable(name, nil); err != nil {
		return t, err
	}
	err = s.viewTable(ctx, "shared_row", func(c *conn) (err error) {
		if t.Revision, err = revisionOf(c, name); err == nil && t.Revision != known {
			t, err = readTable(c, name)
		}
		return err
	})
	if err != nil {
		return t, fmt.Errorf("read table %s: %w", name, err)
	}
	return t, nil
}

// readTable reads all rows in one statement, so that they belong to one revision.
func readTable(c *conn, name string) (t snapshot.Table, err error) {
	rows := c.Query("SELECT name, data FROM shared_row WHERE tab = ?", name)
	defer rows.Close()
	t.Rows = map[string][]byte{}
	for rows.Next() {
		var row string
		var data []byte
		if err := rows.Scan(&row, &data); err != nil {
			return t, err
		}
		t.Rows[row] = data
	}
	if err := rows.Err(); err != nil {
		return t, err
	}
	t.Revision, err = strconv.ParseUint(string(t.Rows[""]), 10, 64)
	delete(t.Rows, "")
	return t, err
}

// ChangeTable implements [snapshot.Tables].
func (s *Store) ChangeTable(ctx context.Context, name string, from, to uint64, rows map[string][]byte) error {
	if err := snapshot.CheckTable(name, rows); err != nil {
		return err
	}
	var changed bool // an error would roll back the changes of others
	err := s.change(ctx, func(tx *conn) error {
		at, err := revisionOf(tx, name)
		if changed = at != from; err != nil || changed {
			return err
		}
		if err := setRow(tx, name, "", strconv.AppendUint(nil, to, 10)); err != nil {
			return err
		}
		for row, data := range rows {
			if err := setRow(tx, name, row, data); err != nil {
				return err
			}
		}
		return nil
	})
	switch {
	case err != nil:
		return fmt.Errorf("change table %s: %w", name, err)
	case changed:
		return snapshot.ErrTableChanged
	}
	return nil
}

func setRow(tx *conn, table, row string, data []byte) (err error) {
	if len(data) == 0 {
		err = tx.Exec("DELETE FROM shared_row WHERE tab = ? AND name = ?", table, row)
	} else {
		err = tx.Exec(`INSERT INTO shared_row (tab, name, data) VALUES (?, ?, ?)
			ON CONFLICT DO UPDATE SET data = excluded.data`, table, row, data)
	}
	return err
}
