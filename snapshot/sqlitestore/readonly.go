package sqlitestore

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"

	sqlite3 "modernc.org/sqlite/lib"

	"github.com/limpet-games/limpet/snapshot"
)

// errReadOnly is returned by writes to a store that OpenReadOnly opened.
var errReadOnly = errors.New("store is read-only")

// OpenReadOnly opens the database in dir for reading. It works while hosts are using the database, and in a read-only
// directory. It does not modify the database, and rejects one with another schema version. Writes fail. SQLite may
// leave its -wal and -shm files behind, as it does when a host is killed.
func OpenReadOnly(ctx context.Context, dir string, cfg Config) (*Store, error) {
	s, err := openReadOnly(ctx, dir, cfg)
	if err != nil {
		return nil, fmt.Errorf("open store in %s read-only: %w", dir, plain(err))
	}
	return s, nil
}

func openReadOnly(ctx context.Context, dir string, cfg Config) (*Store, error) {
	s, err := newStore(dir, cfg)
	if err != nil {
		return nil, err
	}
	return s, s.attachReadOnly(ctx)
}

// attachReadOnly connects a new store to the database at its path.
func (s *Store) attachReadOnly(ctx context.Context) (err error) {
	ctx, cancel := snapshot.WithDeadline(ctx)
	defer cancel()
	if s.file, err = os.Stat(s.path); err != nil {
		return err
	}
	if !s.file.Mode().IsRegular() {
		return fmt.Errorf("%s is not a file", filepath.Base(s.path))
	}
	err = s.connectReadOnly(ctx, url.Values{})
	if isNotWritable(err) && unused(s.path) {
		err = s.connectReadOnly(ctx, url.Values{"immutable": {"1"}})
	}
	return err
}

// viewTable is like view, for a table that early releases lack. Hosts create it when they open the store, but a reader
// cannot, so for that reader it is empty, and f is not called.
func (s *Store) viewTable(ctx context.Context, table string, f func(*conn) error) error {
	return s.view(ctx, func(c *conn) error {
		const predates = "SELECT NOT EXISTS (SELECT 1 FROM sqlite_schema WHERE name IN (?, '_witness'))"
		if s.write == nil {
			var isEmpty bool
			if err := c.QueryRow(predates, table).Scan(&isEmpty); isEmpty || err != nil {
				return err
			}
		}
		return f(c)
	})
}

// isNotWritable reports whether SQLite could not create its files next to the database.
func isNotWritable(err error) bool {
	return hasCode(err, sqlite3.SQLITE_CANTOPEN) || hasCode(err, sqlite3.SQLITE_READONLY)
}

// unused reports whether no process has the database open, or crashed while it did.
func unused(path string) bool {
	log, err := os.Stat(path + "-wal")
	return errors.Is(err, fs.ErrNotExist) || err == nil && log.Size() == 0
}

// connectReadOnly connects and checks the database's schema.
func (s *Store) connectReadOnly(ctx context.Context, query url.Values) error {
	query.Set("mode", "ro")
	query.Set("_pragma", "busy_timeout(5000)")
	var err error
	if s.read, err = newPool(s.path, query, 4); err != nil {
		return err
	}
	have, err := readVersion(ctx, s.read)
	if err == nil {
		err = checkVersion(have)
	}
	if err != nil {
		return errors.Join(err, s.read.Close())
	}
	return nil
}
