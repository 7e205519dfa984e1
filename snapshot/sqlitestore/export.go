package sqlitestore

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/logfile"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/storedump"
)

// Export checks the store in dir and passes its contents to use, for a restore or a move to Redis. It does not change them. If
// hosts use the store, the error wraps [ErrInUse]; and none can open it until use returns.
func Export(ctx context.Context, dir string, use func(storedump.Source) error) error {
	e, err := openExport(ctx, dir)
	if err != nil {
		return fmt.Errorf("open store in %s: %w", dir, plain(err))
	}
	return errors.Join(use(e), e.release())
}

// export implements [storedump.Source].
type export struct {
	*exclusive
	id     string
	tables []string // files of earlier releases lack some
	began  int64
}

func openExport(ctx context.Context, dir string) (*export, error) {
	path, err := filepath.Abs(filepath.Join(dir, FileName))
	if err != nil {
		return nil, err
	}
	if _, err := os.Stat(path); err != nil {
		return nil, err
	}
	if err := checkUnused(ctx, path); err != nil {
		return nil, err
	}
	if err := CheckWhole(ctx, dir); err != nil {
		return nil, err
	}
	if err := checkSound(ctx, path); isDamage(err) || errors.Is(err, snapshot.ErrBehind) {
		return nil, fmt.Errorf("%w: repair it first, with the game's command restore", plain(err))
	} else if err != nil {
		return nil, err
	}
	if err := retireLogs(ctx, path); err != nil {
		return nil, err
	}
	e := &export{began: nowMS()}
	if e.exclusive, err = lock(ctx, path); err != nil {
		return nil, err
	}
	if err := e.inspect(ctx); err != nil {
		return nil, errors.Join(err, e.release())
	}
	return e, nil
}

// checkSound returns the damage of a database, and leaves it unchanged.
func checkSound(ctx context.Context, path string) error {
	found, undo := new(damageLog), errors.New("roll back")
	err := atOneInstant(ctx, path, func(logs *logCut) error {
		return inTransaction(ctx, path, existingFile, func(tx *conn) error {
			if err := check(tx, "PRAGMA integrity_check(1)"); err != nil {
				return err
			}
			return cmp.Or(settle(tx, logs, found), undo)
		})
	})
	if errors.Is(err, undo) {
		return found.err()
	}
	return err
}

// retireLogs moves the records that crashed hosts have left to their rooms' rows.
func retireLogs(ctx context.Context, path string) error {
	if files, err := logfile.List(path + logSuffix); err != nil || len(files) == 0 {
		return err
	}
	s, err := open(ctx, filepath.Dir(path), Config{})
	if err != nil {
		return err
	}
	return errors.Join(s.tidy(ctx, true), s.Shut(), s.Damage())
}

// inspect reads the store's ID and tables, and checks that all of it can be exported.
func (e *export) inspect(ctx context.Context) error {
	if err := triggerSpools(ctx, e); err != nil { // until the transaction is rolled back
		return err
	}
	if err := e.QueryRowContext(ctx, "SELECT value FROM mark").Scan(&e.id); err != nil {
		return err
	}
	err := e.each(ctx, `SELECT name FROM sqlite_schema WHERE type = 'table' AND name NOT GLOB 'sqlite_*'
		AND name NOT IN ('mark', 'journal', 'spool', 'spooled', 'spool_writer')`, func(rows *sql.Rows) error {
		var name string
		if err := rows.Scan(&name); err != nil {
			return err
		}
		e.tables = append(e.tables, name)
		// Replication tools such as Litestream add tables whose names start with an underscore.
		if name[0] != '_' && !slices.ContainsFunc(e.readers(), func(r tableReader) bool { return r.table == name }) {
			return fmt.Errorf("this build cannot copy the table %q: use the build that wrote it", name)
		}
		return nil
	})
	if err != nil || !slices.Contains(e.tables, "_logged") {
		return err
	}
	return e.each(ctx, "SELECT 1 FROM _logged LIMIT 1", func(*sql.Rows) error { return fmt.Errorf("%w: a host has just used it", ErrInUse) })
}

func (e *export) each(ctx context.Context, query string, f func(*sql.Rows) error, args ...any) (err error) {
	rows, err := e.QueryContext(ctx, query, args...)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, rows.Close()) }()
	for rows.Next() {
		if err := f(rows); err != nil {
			return err
		}
	}
	return rows.Err()
}

// ID implements [storedump.Source].
func (e *export) ID() string { return e.id }

// Each implements [storedump.Source]. It holds one record in memory at a time.
func (e *export) Each(ctx context.Context, f func(storedump.Record) error) error {
	for _, r := range e.readers() {
		if !slices.Contains(e.tables, r.table) {
			continue
		}
		var failed error
		use := func(record storedump.Record) error {
			failed = f(record)
			return failed
		}
		err := e.each(ctx, r.query, func(rows *sql.Rows) error {
			record, err := r.scan(rows)
			if room, ok := record.(storedump.Room); ok && err == nil && room.Entries > 0 {
				err = e.eachEntry(ctx, room, use)
			}
			if err != nil {
				return err
			}
			return use(record)
		})
		if failed != nil {
			return failed
		}
		if err != nil {
			return fmt.Errorf("read table %s of %s: %w", r.table, FileName, plain(err))
		}
	}
	return nil
}

// tableReader turns the rows of a table into records.
type tableReader struct {
	table, query string
	scan         func(*sql.Rows) (storedump.Record, error)
}

func (e *export) readers() []tableReader {
	return []tableReader{
		{"aside", "SELECT name, entry, at, data FROM aside WHERE rowid IN (SELECT max(rowid) FROM aside GROUP BY name, entry, at)",
			func(rows *sql.Rows) (storedump.Record, error) {
				var r storedump.Damaged
				err := rows.Scan(&r.Room, &r.Entry, milliseconds{&r.At}, &r.Data)
				return r, err
			}},
		{"reminder", "SELECT name, incarnation, due, data FROM reminder", func(rows *sql.Rows) (storedump.Record, error) {
			var r storedump.Reminder
			err := rows.Scan(&r.Room, &r.Incarnation, milliseconds{&r.At}, &r.Data)
			return r, err
		}},
		{"reminder_version", "SELECT name, incarnation, version, written FROM reminder_version", func(rows *sql.Rows) (storedump.Record, error) {
			var r storedump.ReminderVersion
			err := rows.Scan(&r.Room, &r.Incarnation, &r.Version, milliseconds{&r.Written})
			return r, err
		}},
		{"receipt_batch", "SELECT name, id, expires, data FROM receipt_batch", func(rows *sql.Rows) (storedump.Record, error) {
			var r storedump.Receipts
			var id int64
			err := rows.Scan(&r.Room, &id, milliseconds{&r.Expires}, &r.Data)
			r.ID = uint64(id)
			return r, err
		}},
		{"_room_copy", "SELECT name, key, expires, data FROM _room_copy ORDER BY expires, rowid", func(rows *sql.Rows) (storedump.Record, error) {
			var r storedump.Copy
			err := rows.Scan(&r.Room, &r.Key, milliseconds{&r.Expires}, &r.Data)
			return r, err
		}},
		{"shared_row", "SELECT tab, name, data FROM shared_row", func(rows *sql.Rows) (storedump.Record, error) {
			var r storedump.Row
			err := rows.Scan(&r.Table, &r.Name, &r.Data)
			return r, err
		}},
		{"lease", fmt.Sprintf("SELECT holder, expires FROM lease WHERE expires > %d AND expires - seen > %d", e.began,
			storedump.MaxProcessLease.Milliseconds()), func(rows *sql.Rows) (storedump.Record, error) {
			var r storedump.Lease
			err := rows.Scan(&r.Holder, milliseconds{&r.Expires})
			return r, err
		}},
		{"room", `SELECT name, incarnation, epoch, nonce, holder, seq, created, owed, closed, data, prev,
			base, (SELECT count(*) FROM journal WHERE journal.name = room.name AND n > base), coalesce(mended, 0), noted, note
			FROM room ORDER BY rowid`, scanRoom},
	}
}

// eachEntry calls f for the journal entries of a room.
func (e *export) eachEntry(ctx context.Context, r storedump.Room, f func(storedump.Record) error) error {
	entry := storedump.Entry{Room: r.Claim.Room, Index: -1}
	return e.each(ctx, "SELECT entry FROM journal WHERE name = ? AND n > ? ORDER BY n", func(rows *sql.Rows) error {
		entry.Index++
		if err := rows.Scan(&entry.Data); err != nil {
			return err
		}
		return f(entry)
	}, string(r.Claim.Room), int64(r.Base))
}

func scanRoom(rows *sql.Rows) (storedump.Record, error) {
	var r storedump.Room
	var nonce int64
	err := rows.Scan(&r.Claim.Room, &r.Claim.Incarnation, &r.Claim.Epoch, &nonce, &r.Holder, &r.Seq, &r.Created, &r.Owed,
		milliseconds{&r.Closed}, &r.Data, &r.Previous, &r.Base, &r.Entries, &r.Mended, &r.Noted, &r.Note)
	r.Claim.Nonce = snapshot.Nonce(nonce)
	return r, err
}

// milliseconds scans a time in Unix milliseconds, where 0 means none.
type milliseconds struct{ to *time.Time }

// Scan implements [sql.Scanner].
func (m milliseconds) Scan(column any) error {
	ms, ok := column.(int64)
	if !ok {
		return fmt.Errorf("time of type %T", column)
	}
	if ms != 0 {
		*m.to = time.UnixMilli(ms)
	}
	return nil
}
