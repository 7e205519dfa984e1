package sqlitestore

import (
	"context"
	"database/sql"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// reminders is not covered by the schema version.
const reminders = `
CREATE TABLE IF NOT EXISTS reminder (
	name TEXT NOT NULL,
	incarnation INTEGER NOT NULL,
	kind TEXT NOT NULL,
	due INTEGER NOT NULL,
	data BLOB,
	PRIMARY KEY (name, incarnation)
) WITHOUT ROWID;
CREATE INDEX IF NOT EXISTS reminder_due ON reminder (kind, due);
CREATE INDEX IF NOT EXISTS reminder_data ON reminder (due) WHERE data IS NOT NULL;
CREATE TABLE IF NOT EXISTS reminder_version (
	name TEXT NOT NULL,
	incarnation INTEGER NOT NULL,
	version INTEGER NOT NULL,
	written INTEGER NOT NULL,
	PRIMARY KEY (name, incarnation)
) WITHOUT ROWID;
CREATE INDEX IF NOT EXISTS reminder_written ON reminder_version (written);
`

const (
	// versionTTL is how long the version of a reminder is kept after its last write, at least.
	versionTTL = 2 * time.Hour
	// A version's time is written this far ahead, so that renewals need not write it again.
	versionSlack = 10 * time.Minute
)

// expireAtOnce limits the expired rows that one call deletes beyond those that it adds. A million may expire together.
const expireAtOnce = 256

const (
	expireReminders = "DELETE FROM reminder WHERE due < ? AND data IS NOT NULL"
	expireVersions  = `DELETE FROM reminder_version WHERE (name, incarnation) IN (
		SELECT name, incarnation FROM reminder_version WHERE written < ? LIMIT +?)`
	expireTombstones = "DELETE FROM room WHERE rowid IN (SELECT rowid FROM room WHERE closed > 0 AND closed < ? LIMIT +?)"
)

// Remind implements [snapshot.Reminders]. It also deletes reminders with data that are overdue by more than
// snapshot.RemindersKept.
func (s *Store) Remind(ctx context.Context, rs []snapshot.Reminder) error {
	for _, r := range rs {
		if err := r.Check(); err != nil {
			return fmt.Errorf("store reminder: %w", err)
		}
	}
	err := s.commit(ctx, &change{apply: func(tx *conn) error {
		if err := tx.Exec(expireReminders, s.clock()-snapshot.RemindersKept.Milliseconds()); err != nil {
			return err
		}
		if err := tx.Exec(expireVersions, s.clock()-versionTTL.Milliseconds(), expireAtOnce+len(rs)); err != nil {
			return err
		}
		for _, r := range rs {
			if err := remind(tx, r, s.clock()); err != nil {
				return err
			}
		}
		return nil
	}})
	if err != nil {
		return fmt.Errorf("store reminders: %w", err)
	}
	return nil
}

func remind(tx *conn, r snapshot.Reminder, now int64) error {
	var stored uint64
	var written int64
	err := tx.QueryRow("SELECT version, written FROM reminder_version WHERE name = ? AND incarnation = ?",
		string(r.Room), int64(r.Incarnation)).Scan(&stored, &written)
	if err != nil && err != sql.ErrNoRows {
		return err
	}
	if r.Version < stored {
		return nil
	}
	if r.Version > stored || now > written {
		if err := tx.Exec("INSERT OR REPLACE INTO reminder_version (name, incarnation, version, written) VALUES (?, ?, ?, ?)",
			string(r.Room), int64(r.Incarnation), int64(r.Version), now+versionSlack.Milliseconds()); err != nil {
			return err
		}
	}
	if r.At.IsZero() {
		return tx.Exec("DELETE FROM reminder WHERE name = ? AND incarnation = ?", string(r.Room), int64(r.Incarnation))
	}
	var data any
	if len(r.Data) > 0 {
		data = r.Data
	}
	return tx.Exec(`INSERT INTO reminder (name, incarnation, kind, due, data) VALUES (?, ?, ?, ?, ?)
		ON CONFLICT DO UPDATE SET due = excluded.due, data = coalesce(excluded.data, CASE WHEN ? THEN data END)
		WHERE due != excluded.due OR data IS NOT excluded.data`,
		string(r.Room), int64(r.Incarnation), r.Room.Kind(), r.At.UnixMilli(), data, r.Version == stored)
}

// TakeDue implements [snapshot.Reminders]. It writes to the database only if a reminder is due.
func (s *Store) TakeDue(ctx context.Context, kind string, now, then time.Time, most int) (due []snapshot.Reminder, err error) {
	err = s.view(ctx, func(c *conn) error {
		return c.QueryRow("SELECT 1 FROM reminder WHERE kind = ? AND due <= ? LIMIT 1", kind, now.UnixMilli()).Scan(new(int))
	})
	if err == nil {
		err = s.change(ctx, func(tx *conn) error {
			due, err = takeDue(tx, kind, now.UnixMilli(), then.UnixMilli(), most)
			return err
		})
	}
	if err != nil && err != sql.ErrNoRows {
		return nil, fmt.Errorf("take reminders: %w", err)
	}
	return due, nil
}

func takeDue(tx *conn, kind string, now, then int64, most int) (due []snapshot.Reminder, err error) {
	rows := tx.Query(`UPDATE reminder SET due = ? WHERE (name, incarnation) IN (
		SELECT name, incarnation FROM reminder WHERE kind = ? AND due <= ? ORDER BY due LIMIT +?
	) RETURNING name, incarnation, data, coalesce((
		SELECT version FROM reminder_version v WHERE v.name = reminder.name AND v.incarnation = reminder.incarnation
	), 0)`, then, kind, now, most)
	defer rows.Close()
	for rows.Next() {
		var name string
		var born int64
		r := snapshot.Reminder{At: time.UnixMilli(then)}
		if err := rows.Scan(&name, &born, &r.Data, &r.Version); err != nil {
			return nil, err
		}
		r.Room, r.Incarnation = wire.RoomID(name), wire.Incarnation(born)
		due = append(due, r)
	}
	return due, rows.Err()
}
