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

	"github.com/limpet-games/limpet/internal/storedump"
)

// Backup writes the store in dir, as it is at one instant, to a new file that only its owner can read. Hosts may keep
// using the store, and never wait for the backup. The file appears only once it is complete, checked and synced to
// disk. If it exists, the error wraps [fs.ErrExist].
//
// The backup is itself a store, with its own ID and without the leases of running hosts. Unlike the methods of Store,
// Backup has no default timeout.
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
	temp, err := duplicate(ctx, filepath.Join(dir, FileName), filepath.Dir(file))
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(temp) }() // it may have been renamed
	if err := linkNew(temp, file); err != nil {
		return err
	}
	syncDir(filepath.Dir(file))
	return nil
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
	temp, err := duplicate(ctx, file, dir)
	if err != nil {
		// The messages name the database of a store.
		return "", errors.New(strings.ReplaceAll(plain(err).Error(), FileName+" ", "the backup "))
	}
	defer func() { _ = os.Remove(temp) }() // unless it has been renamed
	if err := chownLike(temp, dir); err != nil {
		return "", err
	}
	x, err := lock(ctx, path)
	switch {
	case err == nil:
		err = x.release()
	case errors.Is(err, ErrInUse):
	default: // a missing or damaged database is the reason to restore
		err = ctx.Err()
	}
	if err != nil {
		return "", err
	}
	if kept, err = keep(path); err != nil {
		return "", err
	}
	if err := os.Rename(temp, path); err != nil {
		return "", err
	}
	syncDir(dir)
	return kept, nil
}

// keep gives a database a second name, which it returns, or "" if there is no database. It moves the write-ahead log
// there, because SQLite would apply that to the next database at path, and corrupt it.
func keep(path string) (kept string, err error) {
	name := path + ".replaced-" + time.Now().UTC().Format("20060102-150405.000")
	if err := linkNew(path, name); err == nil {
		kept = name
	} else if !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	for _, suffix := range []string{"-wal", "-shm", "-journal"} {
		if err := os.Rename(path+suffix, name+suffix); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return "", err
		}
	}
	return kept, nil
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

// duplicate writes a checked and synced copy of a database to a temporary file in dir, and returns its path.
func duplicate(ctx context.Context, database, dir string) (_ string, err error) {
	from := new(Store)
	if from.path, err = filepath.Abs(database); err != nil {
		return "", err
	}
	if dir, err = filepath.Abs(dir); err != nil {
		return "", err
	}
	if err := from.attachReadOnly(ctx); err != nil {
		return "", err
	}
	defer func() { _ = from.Shut() }() // read-only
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
	// VACUUM reads in one transaction. SQLite's backup API would start over whenever a host writes.
	if _, err := from.read.ExecContext(ctx, "VACUUM INTO ?", f.Name()); err != nil {
		return "", err
	}
	if err := detach(ctx, f.Name()); err != nil {
		return "", err
	}
	return f.Name(), f.Sync()
}

// detach makes a copy of a database a store of its own, which no process has used, and checks it.
func detach(ctx context.Context, path string) (err error) {
	db, err := dial(path, "mode=rw&_pragma=journal_mode(MEMORY)&_pragma=secure_delete(1)", 1) // zeros compress
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	if err := applySpool(ctx, db); err != nil {
		return err
	}
	if _, err := db.ExecContext(ctx, "UPDATE mark SET value = ?", rand.Text()); err != nil {
		return err
	}
	_, err = db.ExecContext(ctx, "UPDATE lease SET expires = 0 WHERE expires - seen <= ?", storedump.MaxProcessLease.Milliseconds())
	if err != nil {
		return err
	}
	return checkIntegrity(ctx, db)
}

// syncDir makes a directory's entries durable, where the system supports that.
func syncDir(dir string) {
	if d, err := os.Open(dir); err == nil {
		_, _ = d.Sync(), d.Close()
	}
}
