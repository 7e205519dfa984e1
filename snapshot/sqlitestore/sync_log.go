package sqlitestore

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"
)

// noteInterval is the least time between two notes of the progress, which would otherwise add a query to every sync.
const noteInterval = 500 * time.Millisecond

// syncLog syncs the write-ahead log, on a connection of its own.
func (s *Store) syncLog(afterFailure bool) error {
	err := s.wal.use(context.Background(), func(c *conn) error {
		reached, unreadable := s.noted, error(nil)
		if afterFailure || time.Since(s.notedAt) >= noteInterval { // the connection's first read also opens the log
			reached, unreadable = readProgress(c)
			s.notedAt = time.Now()
		}
		log, err := c.Log()
		if err != nil {
			return errors.Join(unreadable, err)
		}
		// After a failed sync, Linux counts the pages as written. The next would succeed and leave a hole in the log, at
		// which SQLite stops reading after a power cut.
		if afterFailure {
			if err := c.Exec("BEGIN IMMEDIATE"); err != nil {
				return err
			}
			err = log.Rewrite()
			rollback(c)
		}
		if err == nil {
			err = log.Sync()
		}
		if err == nil && unreadable == nil && reached != s.noted {
			s.noted = reached
			_ = reached.note(s.path) // the earlier note remains true
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("sync %s: %w", FileName, plain(err))
	}
	return nil
}

// syncedSuffix names the file next to the database that notes its progress at a recent sync. It reveals losses that SQLite
// does not notice: it takes a missing or empty database for a new one, and damage in its log for the end of that.
const syncedSuffix = "-synced"

// progress says how far a store has come.
type progress struct {
	id      string
	renewed int64 // when a lease was last renewed, which hosts do all the time
}

func readProgress(c *conn) (p progress, err error) {
	err = c.QueryRow("SELECT value, (SELECT coalesce(max(seen), 0) FROM lease WHERE spools > 0) FROM mark").Scan(&p.id, &p.renewed)
	return p, err
}

// note overwrites the last note in place, which also works on a full disk.
func (p progress) note(database string) error {
	f, err := os.OpenFile(database+syncedSuffix, os.O_WRONLY|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(f, "%s %19d\n", p.id, p.renewed)
	return errors.Join(err, f.Close())
}

// notedProgress returns the last note, and whether there has been one. Notes are not synced, so its content may be lost.
func notedProgress(database string) (p progress, used bool, err error) {
	text, err := os.ReadFile(database + syncedSuffix)
	if errors.Is(err, fs.ErrNotExist) {
		return p, false, nil
	}
	if _, garbled := fmt.Sscan(string(text), &p.id, &p.renewed); garbled != nil {
		p = progress{}
	}
	return p, true, err
}

// checkProgress records a loss if the database is behind a note that was read before it was opened. The next note hides it.
func (s *Store) checkProgress(ctx context.Context, noted progress) error {
	var now progress
	err := s.view(ctx, func(c *conn) (err error) {
		now, err = readProgress(c)
		return err
	})
	if err != nil || now.id != noted.id || now.renewed >= noted.renewed || s.damage.inTable("lease") {
		return err
	}
	lacks := time.UnixMilli(noted.renewed).UTC()
	return s.change(ctx, func(tx *conn) error {
		return recordLoss(tx, lacks, fmt.Sprintf("%[1]s lacks writes that were synced by %[2]s: it is an older copy, or %[1]s-wal was damaged or removed",
			FileName, lacks.Format(time.RFC3339)))
	})
}

var errVanished = fmt.Errorf("%[1]s is missing or empty, but this directory has had a store: restore a backup, or remove %[1]s* "+
	"to start without rooms", FileName)

// checkPresent rejects a database that has been used, and is gone. It must precede opening, which would delete the log.
func checkPresent(database string, used bool) error {
	if log, err := os.Stat(database + "-wal"); err == nil && log.Size() > 0 {
		used = true
	}
	if info, err := os.Stat(database); used && (err != nil || info.Size() == 0) {
		return errVanished
	}
	return nil
}
