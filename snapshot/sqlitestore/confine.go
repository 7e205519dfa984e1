package sqlitestore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// This file confines damage to the rooms whose data it has hit. A call that meets damage has the shared tables replaced if
// they need it, and runs again. Damage that it meets then is the result of the room at hand, and the others go ahead.

// despiteDamage calls f, and calls it again if it has met damage.
func (s *Store) despiteDamage(ctx context.Context, f func() error) error {
	err := f()
	if !isDamage(err) {
		return plain(err)
	}
	s.damage.add(err)
	s.damage.blocking.Store(true)
	if err := s.mendSharedTables(ctx); err != nil && !isDamage(err) {
		return plain(err)
	}
	return plain(f())
}

// A confiner takes the error of reading a room, which may be nil. It returns it as the room's result, or as that of the call.
type confiner func(wire.RoomID, error) (verdict, err error)

// viewRooms calls f in a transaction for reading. It may do so twice.
func (s *Store) viewRooms(ctx context.Context, f func(*conn, layout, confiner) error) error {
	attempts := 0
	confine := func(room wire.RoomID, cause error) (verdict, err error) {
		if attempts > 1 && isDamage(cause) {
			return s.damage.lost(room, cause), nil
		}
		return nil, cause
	}
	return s.view(ctx, func(tx *conn) error {
		attempts++
		l, err := withLogs, tx.Exec("BEGIN")
		defer rollback(tx)
		if err == nil && s.write == nil {
			l, err = readLayout(tx)
		}
		if err != nil {
			return err
		}
		return f(tx, l, confine)
	})
}

// each calls f for each of n requests, in as few changes as possible. f returns the result of the request's room, and an error
// that fails the whole call, unless it is damage.
func (s *Store) each(ctx context.Context, what string, n int, room func(i int) wire.RoomID,
	f func(tx *conn, i int) (verdict, err error)) ([]error, error) {
	ctx, cancel := snapshot.WithDeadline(ctx)
	defer cancel()
	out := make([]error, n)
	var damaged []int
	for from := 0; from < n; {
		to, failed := min(from+batch, n), -1
		err := s.commit(ctx, &change{apply: func(tx *conn) (err error) {
			failed = -1
			for i := from; i < to; i++ {
				if slices.Contains(damaged, i) {
					continue
				}
				if out[i], err = f(tx, i); errors.Is(err, snapshot.ErrBehind) {
					out[i] = err
				} else if err != nil {
					failed = i
					return err
				}
			}
			return nil
		}})
		switch {
		case err == nil:
			from = to
		case failed >= 0 && isDamage(err):
			out[failed], damaged = s.damage.lost(room(failed), err), append(damaged, failed)
		default:
			return nil, fmt.Errorf("%s: %w", what, err)
		}
	}
	return out, nil
}

// sharedTables are those in which one damaged page would stop many rooms. In the other tables, damage stays until Repair,
// because they are too large to copy under the write lock, or because a missing row would be a wrong answer.
var sharedTables = []string{"mark", "lease", "_log", "_logged", "spool_writer", "spooled", "spool", "journal", "_witness", "reminder", "reminder_version", "aside"}

// mendRest is how many times as long as a check of the shared tables has taken the store waits before the next. Each call
// for a damaged room asks for one.
const mendRest = 20

// mendSharedTables replaces the shared tables that are damaged.
func (s *Store) mendSharedTables(ctx context.Context) error {
	if s.write == nil {
		return nil
	}
	var next time.Time
	select {
	case next = <-s.nextMend:
		defer func() { s.nextMend <- next }()
	case <-ctx.Done():
		return ctx.Err()
	}
	began := time.Now()
	if began.Before(next) {
		return nil
	}
	var damaged error
	for _, table := range sharedTables {
		if err := s.mendTable(table); isDamage(err) {
			damaged = err
		} else if err != nil {
			return err
		}
	}
	next = time.Now().Add(mendRest * time.Since(began))
	return damaged
}

// mendTable has its own deadlines, because the check of a large table can outlast that of every call.
func (s *Store) mendTable(table string) error {
	ctx := context.Background()
	err := s.read.use(ctx, func(c *conn) error { return checkTable(c, table) })
	if !isDamage(err) {
		return err
	}
	s.damage.add(err)
	ctx, cancel := snapshot.WithDeadline(ctx)
	defer cancel()
	// A transaction that has met damage cannot write, so another connection reads. It sees the same rows, because the
	// transaction holds the write lock, and has no other changes.
	return s.write.alone(ctx, func(tx *conn) error {
		return s.read.use(ctx, func(from *conn) error { return replaceTable(from, tx, table, &s.damage) })
	})
}

// replaceTable replaces a table with its readable rows, unless another process has done so. It keeps the old table under
// another name, because dropping that would read its pages.
func replaceTable(from, tx *conn, table string, found *damageLog) error {
	if err := from.Exec("BEGIN"); err != nil {
		return err
	}
	defer rollback(from)
	if err := checkTable(from, table); !isDamage(err) {
		return err
	}
	w, err := openWreck(from)
	if err != nil {
		return err
	}
	const ofTable = " FROM sqlite_schema WHERE tbl_name = ?1 AND sql IS NOT NULL"
	suffix := fmt.Sprint("_", w.roots[table])
	drops, errDrops := column[string](tx, `SELECT printf('DROP TRIGGER "%w"', name)`+ofTable+" AND type = 'trigger'", table)
	triggers, errTriggers := column[string](tx, "SELECT sql"+ofTable+" AND type = 'trigger'", table)
	creates, errCreates := column[string](tx, "SELECT iif(type = 'index', replace(sql, name, name || ?2), sql)"+ofTable+
		" AND type != 'trigger' ORDER BY type DESC", table, suffix)
	if err := errors.Join(errDrops, errTriggers, errCreates); err != nil {
		return err
	}
	// The pragma keeps the triggers of other tables from following the name. AUTOINCREMENT must not start over.
	rename := fmt.Sprintf(`PRAGMA legacy_alter_table = ON; ALTER TABLE %[1]s RENAME TO %[2]s; PRAGMA legacy_alter_table = OFF;
		UPDATE sqlite_sequence SET name = '%[1]s' WHERE name = '%[2]s'`, table, damagedPrefix+table+suffix)
	if err := scripts(tx, slices.Concat(drops, []string{rename}, creates)); err != nil {
		return err
	}
	if err := w.copyTable(tx, table, found); err != nil {
		return err
	}
	if w.unread != nil { // it may be readable later
		return w.unread
	}
	return scripts(tx, triggers)
}

// damagedPrefix begins the names of tables that have been replaced.
const damagedPrefix = "_damaged_"

func scripts(tx *conn, all []string) error {
	for _, script := range all {
		if err := tx.Script(script); err != nil {
			return err
		}
	}
	return nil
}
