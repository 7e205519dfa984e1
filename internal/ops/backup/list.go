package backup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/limpet-games/limpet/snapshot/sqlitestore"
)

// Backup is a backup whose rooms can be read.
type Backup struct {
	Time  time.Time
	Place string // its bucket, directory or file
	// Fetch creates a store with its rooms in a directory. They are older than the backup if they were copied from Redis.
	Fetch func(ctx context.Context, dir string) (asOf time.Time, err error)
}

// Latest returns the newest of the backups that is not after a time.
func Latest(all []Backup, at time.Time) (latest Backup, ok bool) {
	for _, b := range all {
		if !b.Time.After(at) && !b.Time.Before(latest.Time) {
			latest, ok = b, true
		}
	}
	return latest, ok
}

// Store is a temporary, read-only copy of a backup's rooms. Call Discard afterwards.
type Store struct {
	*sqlitestore.Store
	Of  Backup // with the time of its rooms
	dir string
}

// Open fetches the rooms into the temporary directory.
func (b Backup) Open(ctx context.Context) (*Store, error) {
	dir, err := os.MkdirTemp("", "limpet-backup-")
	if err != nil {
		return nil, err
	}
	s := &Store{Of: b, dir: dir}
	if s.Of.Time, err = b.Fetch(ctx, dir); err == nil {
		s.Store, err = sqlitestore.OpenReadOnly(ctx, dir, sqlitestore.Config{})
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("read the backup in %s: %w", b.Place, err), os.RemoveAll(dir))
	}
	return s, nil
}

// Discard closes and removes the copy.
func (s *Store) Discard() { _, _ = s.Shut(), os.RemoveAll(s.dir) }
