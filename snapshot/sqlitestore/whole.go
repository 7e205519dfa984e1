package sqlitestore

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/atomicfile"
	"github.com/limpet-games/limpet/snapshot/storedump"
	"github.com/limpet-games/limpet/snapshot/storeloss"
)

// A database that hosts use is not the whole store: its latest commits are in the write-ahead log. So the database itself says
// that it is in use, from a host's first lease until the last host has closed it. If it says so, and has none of its files beside
// it, then it was copied alone.
//
// The write-ahead log stays after the last close, and is then empty. A second copy of the directory thus overwrites the log of
// a first, which SQLite would otherwise apply to the newer database.

// inUse is the application_id of a database that is in use. That of any other is 0.
const inUse = 0x4c4d5055 // "LMPU"

const markUnused = "PRAGMA application_id = 0"

func isInUse(c *conn) (bool, error) {
	var id int64
	err := c.QueryRow("PRAGMA application_id").Scan(&id)
	return id == inUse, err
}

// markInUse reports whether the mark is new. Call checkpoint after the commit then.
// It first gives the database a file beside it that no power cut takes away.
func markInUse(tx *conn, database string) (isNew bool, err error) {
	if marked, err := isInUse(tx); marked || err != nil {
		return false, err
	}
	f, err := os.OpenFile(database+syncedSuffix, os.O_WRONLY|os.O_CREATE, 0o644)
	if err == nil {
		err = errors.Join(f.Close(), atomicfile.SyncDir(filepath.Dir(database)))
	}
	if err != nil {
		return false, err
	}
	return true, tx.Script(fmt.Sprint("PRAGMA application_id = ", inUse))
}

// checkpoint copies the write-ahead log to the database, as far as readers allow. If it fails, a later checkpoint does that.
func (s *Store) checkpoint(ctx context.Context) {
	_ = s.wal.use(ctx, func(c *conn) error { return c.Script("PRAGMA wal_checkpoint(PASSIVE)") })
}

// markIfUnused removes the mark, unless a host has a lease. If it fails, a copy of the database alone is merely refused.
func (s *Store) markIfUnused() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	isLeft := func(c *conn) (left bool, err error) {
		err = c.QueryRow(`SELECT (SELECT * FROM pragma_application_id) = ? AND NOT EXISTS (SELECT 1 FROM lease WHERE expires > ? AND expires - seen <= ?)`,
			int64(inUse), s.clock(), storedump.MaxProcessLease.Milliseconds()).Scan(&left)
		return left, err
	}
	var left bool
	if err := s.read.use(ctx, func(c *conn) (err error) { left, err = isLeft(c); return err }); !left || err != nil {
		return
	}
	_ = s.write.alone(ctx, func(tx *conn) error {
		if left, err := isLeft(tx); !left || err != nil {
			return err
		}
		return tx.Script(markUnused)
	})
}

var errAlone = fmt.Errorf("%[1]s was copied or left without %[1]s-wal and the other files whose names begin with %[1]s, which have its latest writes", FileName)

// CheckWhole returns an error if the database in dir has been separated from its other files. It changes no data.
func CheckWhole(ctx context.Context, dir string) error {
	path, err := filepath.Abs(filepath.Join(dir, FileName))
	if err == nil && isAlone(ctx, path) {
		err = fmt.Errorf("%w: put those beside it, or run the game's command restore, which keeps what it has and adds the newest backup", errAlone)
	}
	return err
}

// isAlone reports false for a database that cannot be read, which its next user finds out.
func isAlone(ctx context.Context, path string) (alone bool) {
	if _, err := os.Stat(path + syncedSuffix); !errors.Is(err, fs.ErrNotExist) || !unused(path) {
		return false
	}
	_ = inTransaction(ctx, path, readOnlyFile, func(c *conn) (err error) {
		alone, err = isInUse(c)
		return err
	})
	return alone && unused(path) // a host may have begun the store meanwhile
}

// recordLoss opens the record of a store that may be behind as a whole, up to a time.
func recordLoss(tx *conn, lacks time.Time, cause string) error {
	var mark string
	if err := tx.QueryRow("SELECT value FROM mark").Scan(&mark); err != nil {
		return err
	}
	revision, err := revisionOf(tx, storeloss.Table)
	if err == nil {
		err = setRow(tx, storeloss.Table, "", strconv.AppendUint(nil, revision+1, 10))
	}
	if err != nil {
		return err
	}
	found := storeloss.Record{Store: storeloss.ID(mark), Since: time.Now(), Lacks: lacks, Older: true, Cause: cause}
	return setRow(tx, storeloss.Table, storeloss.Table, storeloss.Record{}.With(found).Row())
}
