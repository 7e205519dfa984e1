package backup

import (
	"archive/tar"
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"time"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
)

// Releases up to 0.13.0 wrote backups as files, which this file reads. An archive is a gzipped tar file of a data directory's
// secrets and certificates, and of storeEntry. Their limpet backup wrote a bare SQLite store instead.

var storeEntry = path.Join(datadir.Store, sqlitestore.FileName)

// ErrNotBackup means that a file is neither an archive nor a SQLite store.
var ErrNotBackup = errors.New("it is not a backup")

// Unpack verifies an archive, and creates its entries in a directory. There is no store if the rooms were in Redis. taken is
// the time of the backup if the server had remote backups too, and otherwise zero.
func Unpack(ctx context.Context, archive io.Reader, to datadir.Dir) (taken time.Time, err error) {
	_, err = readArchive(ctx, archive, to.Path(datadir.Store), func(e entry) error {
		if !IsSecret(e.name) {
			return fmt.Errorf("unexpected entry %q", e.name)
		}
		if e.name == datadir.BackupURL { // it is dated at the backup
			taken = e.modified
		}
		return CreateFile(to.Path(e.name), e)
	})
	if err == nil && !to.Has(datadir.ClusterKey) {
		err = errors.New("it has no secrets")
	}
	return taken, err
}

// entry is a file in an archive.
type entry struct {
	io.Reader
	name     string // clean
	modified time.Time
}

// readArchive creates an archive's store in storeDir, and passes its other files to visit.
func readArchive(ctx context.Context, in io.Reader, storeDir string, visit func(entry) error) (hasStore bool, err error) {
	database := filepath.Join(storeDir, "backup.db")
	defer func() { _ = os.Remove(database) }() // if there is one
	err = eachEntry(in, func(e entry) error {
		if e.name != storeEntry {
			return visit(e)
		}
		hasStore = true
		return CreateFile(database, e)
	})
	if err == nil && hasStore {
		_, err = sqlitestore.Restore(ctx, database, storeDir) // which verifies it
	}
	return hasStore, err
}

func eachEntry(in io.Reader, visit func(entry) error) error {
	compressed, err := gzip.NewReader(in)
	if err != nil {
		return ErrNotBackup
	}
	for archive := tar.NewReader(compressed); err == nil; {
		var h *tar.Header
		switch h, err = archive.Next(); {
		case errors.Is(err, io.EOF):
			_, err = io.Copy(io.Discard, compressed) // the checksum is at the end
			return err
		case err != nil, h.Typeflag == tar.TypeDir:
		case h.Typeflag != tar.TypeReg:
			err = fmt.Errorf("unexpected entry %q", h.Name)
		default:
			err = visit(entry{archive, path.Clean(h.Name), h.ModTime})
		}
	}
	return err
}

// fetchFile creates a store in dir from an archive, or from the backup of a SQLite store.
func fetchFile(ctx context.Context, name, dir string) error {
	file, err := os.Open(name)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()
	in := bufio.NewReader(file)
	switch head, _ := in.Peek(262); { // a shorter file is no backup
	case bytes.HasSuffix(head, []byte("\x00ustar")):
		return errors.New("it has been decompressed: compress it with gzip again")
	case bytes.HasPrefix(head, []byte("SQLite format 3")):
		_, err := sqlitestore.Restore(ctx, name, dir)
		return err
	}
	hasStore, err := readArchive(ctx, in, dir, func(entry) error { return nil })
	if err == nil && !hasStore {
		return errors.New("it has no rooms; with Redis, restore from a time, or from a file of limpet data export")
	}
	return err
}

// OpenFile opens an archive or a bare store. For other files, the error wraps [ErrNotBackup].
func OpenFile(ctx context.Context, name string) (*Store, error) {
	return inFile(name, time.Time{}).Open(ctx)
}

func inFile(name string, taken time.Time) Backup {
	return Backup{taken, name, func(ctx context.Context, dir string) (time.Time, error) { return taken, fetchFile(ctx, name, dir) }}
}

// scheduledName is the name of an archive that serve has written by itself. Its time is in UTC.
const scheduledName = "scheduled-20060102T150405Z.tar.gz"

// Archives returns the archives that serve has left in a data directory, oldest first. It ignores those that were renamed.
func Archives(dir datadir.Dir) (all []Backup, err error) {
	entries, err := os.ReadDir(dir.Path(datadir.Backups))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		taken, err := time.Parse(scheduledName, e.Name())
		if err == nil && taken.Format(scheduledName) == e.Name() && e.Type().IsRegular() { // Parse also accepts fractions of seconds
			all = append(all, inFile(dir.Path(datadir.Backups, e.Name()), taken))
		}
	}
	return all, err
}

// RemoveArchives removes those of [Archives] that were made before a time.
func RemoveArchives(dir datadir.Dir, before time.Time) error {
	all, err := Archives(dir)
	for _, b := range all {
		if b.Time.Before(before) {
			err = errors.Join(err, os.Remove(b.Place))
		}
	}
	return err
}
