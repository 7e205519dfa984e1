package backup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/supervisor/datadir"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
)

// Backup is a backup in a file or in a bucket.
type Backup struct {
	Time time.Time
	Path string // "" in a bucket
	// Fetch creates a store with its rooms in a directory. They are older than the backup if they were copied from Redis.
	Fetch func(ctx context.Context, dir string) (asOf time.Time, err error)
}

func (b Backup) String() string {
	if b.Path == "" {
		return "the remote backup"
	}
	return "the backup " + b.Path
}

func inFile(name string, taken time.Time) Backup {
	return Backup{taken, name, func(ctx context.Context, dir string) (time.Time, error) { return taken, fetchFile(ctx, name, dir) }}
}

// Remote lists the remote backups of a data directory, in the order in which they were made.
type Remote func(context.Context, datadir.Dir) ([]Backup, error)

// Bucket lists the remote backups for the values of --backup-to and --backup-key, in the order in which they were made.
type Bucket func(ctx context.Context, to, key string) ([]Backup, error)

// ListingOf returns a listing of remote backups alone.
func ListingOf(remote []Backup) *Listing { return &Listing{remote: remote} }

// Listing has a server's backups, in the order in which they were made.
type Listing struct {
	files, remote []Backup
	// RemoteErr says why the remote backups are left out. The files are of use without them.
	RemoteErr error
}

// List returns the scheduled backups of a data directory and, unless remote is nil, those in its bucket.
func List(ctx context.Context, dir datadir.Dir, remote Remote) (*Listing, error) {
	files, err := dir.Backups()
	if err != nil {
		return nil, err
	}
	l := new(Listing)
	for _, f := range slices.Backward(files) {
		l.files = append(l.files, inFile(f.Path, f.Time))
	}
	if remote != nil {
		l.remote, l.RemoteErr = remote(ctx, dir)
	}
	return l, nil
}

// ErrNone means that a server has no backups.
var ErrNone = errors.New("there are no backups")

// TooOldError means that all backups are newer than the requested time.
type TooOldError struct{ Oldest Backup }

func (*TooOldError) Error() string { return "no backup is that old" }

// Open opens the newest backup that is not after a time. If that is remote and unreadable, it sets RemoteErr, and opens a file.
func (l *Listing) Open(ctx context.Context, at time.Time) (*Store, error) {
	file, hasFile := latest(l.files, at)
	if b, ok := latest(l.remote, at); ok && b.Time.After(file.Time) {
		store, err := b.open(ctx)
		if err == nil || !hasFile {
			return store, err
		}
		l.RemoteErr = err
	}
	if hasFile {
		return file.open(ctx)
	}
	all := slices.Concat(l.files, l.remote)
	if len(all) == 0 {
		return nil, ErrNone
	}
	return nil, &TooOldError{slices.MinFunc(all, func(a, b Backup) int { return a.Time.Compare(b.Time) })}
}

func latest(all []Backup, at time.Time) (Backup, bool) {
	for _, b := range slices.Backward(all) {
		if !b.Time.After(at) {
			return b, true
		}
	}
	return Backup{}, false
}

// OpenFile opens a file of limpet backup. For other files, the error wraps [ErrNotBackup].
func OpenFile(ctx context.Context, name string) (*Store, error) {
	return inFile(name, time.Time{}).open(ctx)
}

// Store is a temporary, read-only copy of a backup's rooms. Call Discard afterwards.
type Store struct {
	*sqlitestore.Store
	Of  Backup // with the time of its rooms
	dir string
}

func (b Backup) open(ctx context.Context) (*Store, error) {
	dir, err := os.MkdirTemp("", "limpet-backup-")
	if err != nil {
		return nil, err
	}
	s := &Store{Of: b, dir: dir}
	if s.Of.Time, err = b.Fetch(ctx, dir); err == nil {
		s.Store, err = sqlitestore.OpenReadOnly(ctx, dir, sqlitestore.Config{})
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("read %s: %w", b, err), os.RemoveAll(dir))
	}
	return s, nil
}

// Discard closes and removes the copy.
func (s *Store) Discard() { _, _ = s.Shut(), os.RemoveAll(s.dir) }
