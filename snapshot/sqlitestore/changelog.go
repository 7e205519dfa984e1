package sqlitestore

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	sqlite3 "modernc.org/sqlite/lib"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/sqlitestore/internal/prepared"
)

// ChangeLog is public only for the remote backups of serve. It records which rows of a store have changed, and writes
// them as layers, from which [Rebuild] makes a store. A store has one log, which lies in its file. Triggers keep it, so
// it covers the writes of all processes, of any release.
//
// Changes belong to numbered rounds. A ChangeLog is not safe for concurrent use, but several may be open.
type ChangeLog struct {
	conn    *conn
	path    string // of the database
	catalog catalog
	id      string
	note    []byte
	// anyBytes is set by tests whose rooms have no real checkpoints. Otherwise such data is damage.
	anyBytes bool
}

// OpenChangeLog opens the log of the store in dir. It begins a new one if there is none, if it is damaged or too long, or if the
// store's ID or schema has changed.
func OpenChangeLog(ctx context.Context, dir string) (*ChangeLog, error) {
	l, err := connectLog(dir)
	if err != nil {
		return nil, fmt.Errorf("open the store in %s: %w", dir, plain(err))
	}
	if err := l.attach(ctx); err != nil {
		return nil, errors.Join(fmt.Errorf("track the changes in %s: %w", dir, plain(err)), l.Close())
	}
	return l, nil
}

// RemoveChangeLog removes the log of the store in dir, if there is one.
func RemoveChangeLog(ctx context.Context, dir string) error {
	l, err := connectLog(dir)
	if err != nil {
		return plain(err)
	}
	return errors.Join(l.remove(ctx), l.Close())
}

func connectLog(dir string) (*ChangeLog, error) {
	path, err := filepath.Abs(filepath.Join(dir, FileName))
	if err != nil {
		return nil, err
	}
	if _, err := os.Stat(path); err != nil {
		return nil, err
	}
	c, err := prepared.Open(uriOf(path, "mode=rw"))
	if err != nil {
		return nil, err
	}
	if err := c.KeepLog(); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return &ChangeLog{conn: c, path: path}, nil
}

func (l *ChangeLog) attach(ctx context.Context) error {
	var valid bool
	err := l.view(ctx, func() (err error) {
		if l.catalog, err = readCatalog(l.conn); err != nil {
			return err
		}
		valid, err = l.readState()
		return err
	})
	if err != nil || valid {
		return err
	}
	if err := l.remove(ctx); err != nil {
		return err
	}
	l.id, l.note = rand.Text(), nil
	return l.update(ctx, l.install)
}

// Close closes the connection to the store. The log goes on.
func (l *ChangeLog) Close() error { return l.conn.Close() }

// ID identifies the log. Rounds and layers of different logs do not fit together.
func (l *ChangeLog) ID() string { return l.id }

// Note returns what had last been passed to Confirm when the log was opened, or nil.
func (l *ChangeLog) Note() []byte { return l.note }

// EndRound ends the current round, and returns its number. A layer that is written afterwards has all of its changes.
func (l *ChangeLog) EndRound(ctx context.Context) (round int64, err error) {
	err = l.update(ctx, func() error {
		return l.conn.QueryRow("UPDATE _backup_round SET round = round + 1 RETURNING round - 1").Scan(&round)
	})
	return round, err
}

// Confirm stores a note, and forgets the changes up to a round. If the note survives a power cut, so does everything in the
// layers that were written before it.
func (l *ChangeLog) Confirm(ctx context.Context, note []byte, forget int64) error {
	var forgotten int64
	err := l.update(ctx, func() error {
		return l.conn.QueryRow("UPDATE _backup_state SET note = ? WHERE id = ? RETURNING forgotten", note, l.id).Scan(&forgotten)
	})
	for err == nil && forgotten < forget {
		retry.Sleep(ctx, maxPause) // for the hosts
		err = l.update(ctx, func() error {
			err := l.conn.Exec(`DELETE FROM _backup_change WHERE (tab, key1, key2) IN (
				SELECT tab, key1, key2 FROM _backup_change WHERE round <= ? LIMIT +?)`, forget, forgetAtOnce)
			if err != nil || l.conn.Changes() == forgetAtOnce {
				return err
			}
			forgotten = forget
			return l.conn.Exec("UPDATE _backup_state SET forgotten = ?", forget)
		})
	}
	return err
}

// forgetAtOnce limits how long Confirm holds the write lock.
const forgetAtOnce = 2000

// view calls f in a read transaction. SQLite would reject the commit of one that has met damage.
func (l *ChangeLog) view(ctx context.Context, f func() error) error {
	return l.transact(ctx, "BEGIN", "ROLLBACK", f)
}

func (l *ChangeLog) update(ctx context.Context, f func() error) error {
	return l.transact(ctx, "BEGIN IMMEDIATE", "COMMIT", f)
}

// transact calls f in a transaction. It waits for locks as a writer does.
func (l *ChangeLog) transact(ctx context.Context, begin, end string, f func() error) error {
	ctx, cancel := snapshot.WithDeadline(ctx)
	defer cancel()
	for ctx.Err() == nil {
		// Syncs and checkpoints are left to the hosts. The last statement makes even a reader take its locks now.
		err := l.conn.Script("PRAGMA synchronous = NORMAL; PRAGMA wal_autocheckpoint = 0; PRAGMA " + limitLog + "; " + begin + "; PRAGMA user_version")
		if hasCode(err, sqlite3.SQLITE_BUSY) {
			rollback(l.conn)
			retry.Sleep(ctx, lockPoll)
			continue
		}
		if err == nil {
			err = f()
		}
		if err == nil {
			err = l.conn.Exec(end)
		}
		if err != nil {
			rollback(l.conn)
		}
		return plain(err)
	}
	return fmt.Errorf("wait for the store's lock: %w", ctx.Err())
}
