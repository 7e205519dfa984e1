package snapshot

import (
	"context"
	"errors"
	"fmt"

	"github.com/limpet-games/limpet/wire"
)

// Tables is the part of a [Store] that keeps small cluster-wide tables, such as the ban list. Each table has a
// revision, which is 0 until the first change.
type Tables interface {
	// Table returns a table. It omits the rows if the table is still at revision known.
	Table(ctx context.Context, name string, known uint64) (Table, error)
	// ChangeTable atomically sets rows, deletes the rows that have no data, and moves the table from revision from to
	// revision to, which may be the same. It returns ErrTableChanged if the table is not at revision from.
	ChangeTable(ctx context.Context, name string, from, to uint64, rows map[string][]byte) error
}

// Table is one revision of a table.
type Table struct {
	Revision uint64
	Rows     map[string][]byte // keyed by row name, which is never empty
}

// ErrTableChanged means that a table is not at the revision that a change expects.
var ErrTableChanged = errors.New("table was changed concurrently")

// CheckTable returns an error if a table name or a row name is invalid. Table names follow the rules for kind names.
func CheckTable(name string, rows map[string][]byte) error {
	if err := wire.CheckKind(name); err != nil {
		return fmt.Errorf("%w: table: %w", ErrBadRequest, err)
	}
	if _, ok := rows[""]; ok {
		return fmt.Errorf("%w: table %s: empty row name", ErrBadRequest, name)
	}
	return nil
}

// rowOf identifies a row for sealing, by a name that no room can have.
func rowOf(table, row string) sealed { return sealed{room: wire.RoomID(table + " " + row), row: true} }

// Table returns a table with its rows unsealed. It omits rows that cannot be unsealed, and joins their errors.
func (s *sealedStore) Table(ctx context.Context, name string, known uint64) (Table, error) {
	t, err := s.Store.Table(ctx, name, known)
	failures := []error{err}
	for row, data := range t.Rows {
		opened, e := s.keys.open(rowOf(name, row), data)
		if e != nil {
			failures = append(failures, fmt.Errorf("open row %s of table %s: %w", row, name, e))
			delete(t.Rows, row)
			continue
		}
		t.Rows[row] = opened
	}
	return t, errors.Join(failures...)
}

// ChangeTable seals rows and sets them.
func (s *sealedStore) ChangeTable(ctx context.Context, name string, from, to uint64, rows map[string][]byte) error {
	out := make(map[string][]byte, len(rows))
	for row, data := range rows {
		out[row] = nil
		if len(data) == 0 {
			continue
		}
		var err error
		if out[row], err = s.keys.seal(rowOf(name, row), data); err != nil {
			return fmt.Errorf("seal row %s of table %s: %w", row, name, err)
		}
	}
	return s.Store.ChangeTable(ctx, name, from, to, out)
}
