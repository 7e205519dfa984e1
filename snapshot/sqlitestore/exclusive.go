package sqlitestore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	sqlite3 "modernc.org/sqlite/lib"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/snapshot/storedump"
)

// ErrInUse means that another process has the store open. It is returned wrapped.
var ErrInUse = errors.New("the store is in use")

// maxLeaseWait is how long lock waits for the lease of a host that was just killed.
const maxLeaseWait = 10 * time.Second

// exclusive is the only connection to a database. No host can open the database until it is released.
type exclusive struct {
	*sql.Tx
	db *sql.DB
}

// lock opens an existing database exclusively.
//
// Every connection holds a shared lock on the file, so SQLite detects all hosts, of any release, even suspended ones.
// Only a host that is restarting in place has none, and its lease reveals it.
func lock(ctx context.Context, path string) (*exclusive, error) {
	for waited := false; ; waited = true {
		x, err := lockFile(ctx, path)
		if err != nil {
			return nil, err
		}
		var left int64 // milliseconds
		err = x.QueryRowContext(ctx, "SELECT coalesce(max(expires - ?1), 0) FROM lease WHERE seen <= ?1 AND expires - seen <= ?2",
			nowMS(), storedump.MaxProcessLease.Milliseconds()).Scan(&left)
		if err == nil && left <= 0 {
			return x, nil
		}
		if err = errors.Join(err, x.release()); err != nil {
			return nil, err
		}
		wait := time.Duration(left+1) * time.Millisecond
		if waited || wait > maxLeaseWait {
			return nil, fmt.Errorf("%w: a host is restarting, or was killed and holds its lease for another %s", ErrInUse,
				wait.Truncate(time.Second)+time.Second)
		}
		retry.Sleep(ctx, wait)
	}
}

func lockFile(ctx context.Context, path string) (*exclusive, error) {
	db, err := dial(path, "mode=rw&_txlock=exclusive&_pragma=busy_timeout(100)&_pragma=locking_mode(EXCLUSIVE)", 1)
	if err != nil {
		return nil, err
	}
	tx, err := db.BeginTx(ctx, nil)
	if hasCode(err, sqlite3.SQLITE_BUSY) {
		err = fmt.Errorf("%w: stop its hosts first", ErrInUse)
	}
	if err != nil {
		return nil, errors.Join(err, db.Close())
	}
	x := &exclusive{tx, db}
	have, err := readVersion(ctx, tx)
	if err == nil {
		err = checkVersion(have)
	}
	if err != nil {
		return nil, errors.Join(err, x.release())
	}
	return x, nil
}

func (x *exclusive) release() error {
	_ = x.Rollback() // a canceled context has already ended the transaction
	return x.db.Close()
}

// hasCode reports whether err is an error of SQLite with that primary result code.
func hasCode(err error, code int) bool {
	var e sqliteError
	return errors.As(err, &e) && e.Code()&0xff == code
}

// checkUnused returns ErrInUse if hosts use a database, which may be missing or damaged.
func checkUnused(ctx context.Context, path string) error {
	x, err := lock(ctx, path)
	switch {
	case err == nil:
		return x.release()
	case errors.Is(err, ErrInUse):
		return err
	}
	return ctx.Err()
}
