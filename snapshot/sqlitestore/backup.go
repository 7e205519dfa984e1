package sqlitestore

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	sqlite3 "modernc.org/sqlite/lib"

	"github.com/limpet-games/limpet/internal/base/sys/atomicfile"
	"github.com/limpet-games/limpet/internal/base/sys/logfile"
	"github.com/limpet-games/limpet/snapshot/storedump"
)

// Backup writes the store in dir, as it is at one instant, to a new file that only its owner can read. Hosts may keep
// using the store, and never wait for the backup. The file appears only once it is complete, checked and synced to
// disk. If it exists, the error wraps [fs.ErrExist].
//
// The backup is itself a store, with its own ID and without the leases of running hosts. Unlike the methods of Store,
// Backup has no default timeout.
//
// If the store is damaged, Backup still writes a sound file with all that is readable, and the error wraps a [*DamageError]
// that names the rest. After any other error there is no file.
func Backup(ctx context.Context, dir, file string) error {
	if err := backup(ctx, dir, file); err != nil {
		return fmt.Errorf("back up %s to %s: %w", dir, file, plain(err))
	}
	return nil
}

func backup(ctx context.Context, dir, file string) error {
	if _, err := os.Lstat(file); err == nil {
		return fs.ErrExist
	}
	if err := CheckWhole(ctx, dir); err != nil {
		return err
	}
	found := new(damageLog)
	temp, err := duplicate(ctx, filepath.Join(dir, FileName), filepath.Dir(file), found, copyReadable)
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(temp) }() // it may have been renamed
	if err := linkNew(temp, file); err != nil {
		return err
	}
	if err := atomicfile.SyncDir(filepath.Dir(file)); err != nil {
		return err
	}
	return found.err()
}

// Restore makes a backup the store in dir, which it creates if necessary. The backup is checked first, and is not
// changed. If hosts use the store, the error wraps [ErrInUse]. An existing database, even a damaged one, is kept under
// another name, which Restore returns.
//
// Each restore yields a new store ID, so hosts never mistake the restored store for the original or for another
// restore. Epochs that were issued after the backup are not issued again, because new ones exceed the clock.
func Restore(ctx context.Context, file, dir string) (kept string, err error) {
	if kept, err = restore(ctx, file, dir); err != nil {
		return "", fmt.Errorf("restore %s to %s: %w", file, dir, plain(err))
	}
	return kept, nil
}

func restore(ctx context.Context, file, dir string) (kept string, err error) {
	path, err := filepath.Abs(filepath.Join(dir, FileName))
	if err != nil {
		return "", err
	}
	if _, err := os.Stat(file); err != nil { // before creating anything
		return "", err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", err
	}
	temp, err := duplicate(ctx, file, dir, new(damageLog), copyBackup)
	if err != nil {
		// The messages name the database of a store.
		return "", errors.New(strings.ReplaceAll(plain(err).Error(), FileName+" ", "the backup "))
	}
	defer func() { _ = os.Remove(temp) }() // unless it has been renamed
	return install(ctx, temp, path)
}

// install makes a file the database at path, and returns the new name of the one that it replaces, if any.
func install(ctx context.Context, temp, path string) (kept string, err error) {
	dir := filepath.Dir(path)
	if err := chownLike(temp, dir); err != nil {
		return "", err
	}
	if err := checkUnused(ctx, path); err != nil {
		return "", err
	}
	if kept, err = keep(path); err != nil {
		return "", err
	}
	if err := os.Rename(temp, path); err != nil {
		return "", err
	}
	return kept, atomicfile.SyncDir(dir)
}

// keep gives a database a second name, which it returns, or "" if there is no database. It moves the logs there, and
// the write-ahead log, because SQLite would apply that to the next database at path, and corrupt it.
func keep(path string) (kept string, err error) {
	name := path + ".replaced-" + time.Now().UTC().Format("20060102-150405.000")
	if err := linkNew(path, name); err == nil {
		kept = name
	} else if !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	suffixes, err := logSuffixes(path)
	if err != nil {
		return "", err
	}
	for _, suffix := range append(suffixes, "-wal", "-shm", "-journal") {
		if err := os.Rename(path+suffix, name+suffix); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return "", err
		}
	}
	return kept, nil
}

// logSuffixes returns what follows the path of a database in those of its logs' files.
func logSuffixes(database string) (suffixes []string, err error) {
	files, err := logfile.List(database + logSuffix)
	for _, f := range files {
		suffixes = append(suffixes, strings.TrimPrefix(f.Path(), database))
	}
	return suffixes, err
}

// linkNew gives a file a name that must not exist. On file systems without hard links, the file loses its old name.
func linkNew(old, name string) error {
	if os.Link(old, name) == nil {
		return nil
	}
	if _, err := os.Lstat(name); err == nil {
		return fs.ErrExist
	}
	return os.Rename(old, name)
}

// A copier copies a database to an empty file, as a store of its own, and reports damage to found.
type copier func(ctx context.Context, database, file string, logs *logCut, found *damageLog) error

// duplicate writes a synced copy of a database to a temporary file in dir, and returns its path.
func duplicate(ctx context.Context, database, dir string, found *damageLog, write copier) (_ string, err error) {
	if database, err = filepath.Abs(database); err != nil {
		return "", err
	}
	if dir, err = filepath.Abs(dir); err != nil {
		return "", err
	}
	f, err := os.CreateTemp(dir, "limpet-*.partial")
	if err != nil {
		return "", err
	}
	defer func() {
		if err = errors.Join(err, f.Close()); err != nil {
			_ = os.Remove(f.Name()) // the first error is more useful
			_ = os.Remove(f.Name() + "-journal")
		}
	}()
	err = atOneInstant(ctx, database, func(logs *logCut) error {
		if err := f.Truncate(0); err != nil {
			return err
		}
		return write(ctx, database, f.Name(), logs, found)
	})
	if err != nil {
		return "", err
	}
	return f.Name(), f.Sync()
}

// copyBackup is a copier that fails on damaged pages. Hosts find and report the damage of single rooms.
func copyBackup(ctx context.Context, database, file string, logs *logCut, _ *damageLog) error {
	if err := vacuum(ctx, database, file); err != nil {
		return err
	}
	return detach(ctx, file, logs)
}

// copyReadable is a copier that takes all that is readable.
func copyReadable(ctx context.Context, database, file string, logs *logCut, found *damageLog) error {
	finish := func(tx *conn) error { return settle(tx, logs, found) }
	if found.err() == nil {
		err := vacuum(ctx, database, file)
		if err == nil {
			err = detachAfter(ctx, file, finish)
		}
		if hasCode(err, sqlite3.SQLITE_CONSTRAINT) {
			err = damagef("a table has duplicate rows")
		}
		if !isDamage(err) {
			return err
		}
		found.add(err)
	}
	if err := os.Truncate(file, 0); err != nil {
		return err
	}
	if err := salvage(ctx, database, file, found); err != nil {
		return err
	}
	return detachAfter(ctx, file, finish)
}

// vacuum copies a database to an empty file in one transaction. SQLite's backup API would start over whenever a host writes.
func vacuum(ctx context.Context, database, file string) error {
	from := &Store{path: database}
	if err := from.attachReadOnly(ctx); err != nil {
		return err
	}
	_, err := from.read.ExecContext(ctx, "VACUUM INTO ?", file)
	return errors.Join(err, from.Shut())
}

// detach checks a copy of a database, and makes it a store of its own, which no process has used.
func detach(ctx context.Context, path string, logs *logCut) error {
	return detachAfter(ctx, path, func(tx *conn) error {
		if err := createTables(tx, true); err != nil {
			return err
		}
		found := new(damageLog)
		if err := applyAll(tx, logs, found); err != nil {
			return err
		}
		return found.err()
	})
}

// detachAfter is like detach, with a function that applies the logs and spools.
func detachAfter(ctx context.Context, path string, apply func(*conn) error) error {
	return inTransaction(ctx, path, privateFile, func(tx *conn) error {
		if err := check(tx, "PRAGMA integrity_check(1)"); err != nil {
			return err
		}
		if err := apply(tx); err != nil {
			return err
		}
		if err := tx.Script(markUnused); err != nil {
			return err
		}
		return inOrder(tx, statement{"UPDATE mark SET value = ?", []any{rand.Text()}},
			statement{"UPDATE lease SET expires = 0 WHERE expires - seen <= ?", []any{storedump.MaxProcessLease.Milliseconds()}})
	})
}
