package sqlitestore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"time"

	sqlite3 "modernc.org/sqlite/lib"
)

// Repair replaces a damaged store with a sound one that has all of its readable data. It returns the damage, and the name
// under which it keeps the old database. A sound store has neither, and only takes in its logs. If hosts use the store, the error
// wraps [ErrInUse]. Repair needs the disk space for a copy, and has no default timeout.
//
// A room that is lost keeps a record without state, so that it never starts empty. No room of the new store starts before its
// [storeloss.Record] is settled.
func Repair(ctx context.Context, dir string) (damage *DamageError, kept string, err error) {
	found := new(damageLog)
	if kept, err = repair(ctx, dir, found); err != nil {
		return nil, "", fmt.Errorf("repair the store in %s: %w", dir, plain(err))
	}
	damage, _ = errors.AsType[*DamageError](found.err())
	return damage, kept, nil
}

func repair(ctx context.Context, dir string, found *damageLog) (kept string, err error) {
	path, err := filepath.Abs(filepath.Join(dir, FileName))
	if err != nil {
		return "", err
	}
	if err := checkPresent(path, true); err != nil {
		return "", err
	}
	if isAlone(ctx, path) {
		found.add(errAlone)
	}
	if err := checkUnused(ctx, path); err != nil {
		return "", err
	}
	// A copy does not show all damage, such as that of the freelist.
	err = inTransaction(ctx, path, existingFile, func(c *conn) error {
		return cmp.Or(checkSize(c, path), check(c, "PRAGMA integrity_check(1)"))
	})
	source := path
	switch {
	case hasCode(err, sqlite3.SQLITE_NOTADB), errors.Is(err, errFirstPage):
		found.add(errFirstPage)
		scratch, err := os.MkdirTemp(filepath.Dir(path), "limpet-*.partial")
		if err != nil {
			return "", err
		}
		defer func() { _ = os.RemoveAll(scratch) }()
		source = filepath.Join(scratch, FileName)
		if err := copyWithNewHeader(ctx, path, source); err != nil {
			return "", err
		}
	case isDamage(err):
		found.add(err)
	case err != nil:
		return "", err
	}
	temp, err := duplicate(ctx, source, dir, found, copyReadable)
	if err != nil {
		return "", err
	}
	defer func() { _ = os.Remove(temp) }() // unless it has been renamed
	if found.err() == nil {
		return "", retireLogs(ctx, path)
	}
	err = inTransaction(ctx, temp, existingFile, func(tx *conn) error {
		return recordLoss(tx, time.Now(), "a restore has repaired the store, and has not ended")
	})
	if err != nil {
		return "", err
	}
	return install(ctx, temp, path)
}

var errFirstPage = damagef("its first page is unreadable or outdated")

// checkSize rejects a file that has more pages than its header says. After a write, SQLite would cut the others off. No other
// process may write meanwhile.
func checkSize(c *conn, path string) error {
	var pages, size int64
	if err := cmp.Or(c.QueryRow("PRAGMA page_count").Scan(&pages), c.QueryRow("PRAGMA page_size").Scan(&size)); err != nil {
		return err
	}
	file, err := os.Stat(path)
	if err == nil && file.Size() > pages*size {
		return errFirstPage
	}
	return err
}

// copyWithNewHeader copies a database and its logs, with the first page of an empty database.
func copyWithNewHeader(ctx context.Context, from, to string) error {
	if err := inTransaction(ctx, to, url.Values{"_pragma": {"journal_mode(WAL)"}}, func(*conn) error { return nil }); err != nil {
		return err
	}
	first, err := os.ReadFile(to)
	if err != nil {
		return err
	}
	clear(first[28:32]) // the number of pages, which SQLite then takes from the size of the file
	suffixes, err := logSuffixes(from)
	if err != nil {
		return err
	}
	for _, suffix := range append(suffixes, "-wal") {
		if err := copyFile(from+suffix, to+suffix, nil); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return copyFile(from, to, first)
}

// copyFile copies a file, with start in place of its first bytes.
func copyFile(from, to string, start []byte) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer func() { _ = in.Close() }() // read-only
	out, err := os.Create(to)
	if err != nil {
		return err
	}
	if _, err = io.Copy(out, in); err == nil {
		_, err = out.WriteAt(start, 0)
	}
	return errors.Join(err, out.Close())
}
