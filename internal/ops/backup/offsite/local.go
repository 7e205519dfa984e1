package offsite

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/node/supervisor"
	"github.com/limpet-games/limpet/internal/ops/backup"
	"github.com/limpet-games/limpet/internal/ops/backup/bucket"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
)

// A directory of backups may have its key in it, so that it is all that a restore needs. That holds for the default directory,
// which lies beside the store that it protects, and for those of [Export]. Each has a key of its own, and only one writer.

// ownKeyFile is that key.
const ownKeyFile = "own.key"

// DefaultOf returns the directory that gets a server's backups without --backup-to.
func DefaultOf(dir datadir.Dir) Destination { return Destination(dir.Path(datadir.Backups)) }

// HasOwnKey reports whether d is a directory with its key in it.
func (d Destination) HasOwnKey() bool { return d.IsDir() && datadir.Dir(d).Has(ownKeyFile) }

// OwnKey returns the name of that key's file.
func (d Destination) OwnKey() string { return datadir.Dir(d).Path(ownKeyFile) }

// ownKeyOrNew reads the key in a directory, or generates one without writing it.
func (d Destination) ownKeyOrNew() (remote.Key, error) {
	if d.HasOwnKey() {
		return ReadKey(d.OwnKey())
	}
	return remote.NewKey()
}

// ensureOwnKey creates a directory and its key, unless they exist.
func (d Destination) ensureOwnKey(key remote.Key) error {
	if d.HasOwnKey() {
		return nil
	}
	if err := os.MkdirAll(string(d), 0o700); err != nil {
		return err
	}
	return supervisor.WriteFile(d.OwnKey(), []byte(key.Text()+"\n"))
}

// defaultBucket is the default directory. It leaves the store its reserve, and returns if somebody removes it.
type defaultBucket struct {
	bucket.Dir
	key     remote.Key
	measure func() (space, error)
}

// List implements [bucket.Bucket]. Each backup begins with it.
func (b defaultBucket) List(ctx context.Context, folder, after string) (map[string]int64, error) {
	if err := Destination(b.Dir).ensureOwnKey(b.key); err != nil {
		return nil, err
	}
	return b.Dir.List(ctx, folder, after)
}

// Put implements [bucket.Bucket].
func (b defaultBucket) Put(ctx context.Context, name string, data []byte) error {
	d, err := b.measure()
	if err == nil {
		err = d.checkRoomFor(int64(len(data)))
	}
	if err != nil {
		return err
	}
	return b.Dir.Put(ctx, name, data)
}

// useDefault directs the uploads to the default directory. A server must start on a full disk, so it writes nothing yet.
func (s *Service) useDefault(uploads *remote.Config) (err error) {
	dir := s.cfg.Dir
	to := DefaultOf(dir)
	if err := s.moveAwayIfKeyless(to); err != nil {
		return fmt.Errorf("%s is missing, and its backups cannot be moved away: %w", to.OwnKey(), err)
	}
	if uploads.Key, err = to.ownKeyOrNew(); err != nil {
		return fmt.Errorf("%w: restore that file, or move %s away", err, to)
	}
	uploads.Bucket = defaultBucket{bucket.Dir(to), uploads.Key, s.measure}
	uploads.Exclusive, uploads.Identity, uploads.Limit = true, remote.IdentityOf(dir), s.limit
	return nil
}

// moveAwayIfKeyless renames a directory of backups that has lost its key. New backups would build on what nobody can read.
func (s *Service) moveAwayIfKeyless(to Destination) error {
	if to.HasOwnKey() || !s.cfg.Dir.Has(datadir.Backups) {
		return nil
	}
	all, err := remote.List(context.Background(), bucket.Dir(to))
	if err != nil || len(all) == 0 {
		return nil // the first backup reports a directory that cannot be read
	}
	away := fmt.Sprintf("%s-without-key-%d", to, time.Now().UnixMilli())
	s.cfg.Log.Warn().Msgf("%s is missing, so the backups begin anew; the earlier ones are in %s, and need that file", to.OwnKey(), away)
	return os.Rename(string(to), away)
}

// sweepInterval is the time between two calls of sweep.
const sweepInterval = 10 * time.Minute

// sweep removes the expired backups in the data directory that no uploader looks after, because they have deleted users' data:
// the archives of earlier releases, and the default directory of a server that now has --backup-to.
func (s *Service) sweep(ctx context.Context) error {
	status := s.Status()
	isProtected := status.Error == "" && !status.Overdue && len(status.Damaged) == 0 && !status.Last.IsZero()
	if !isProtected {
		return nil
	}
	expired, to := status.Last.Add(-s.cfg.Keep), DefaultOf(s.cfg.Dir)
	if err := backup.RemoveArchives(s.cfg.Dir, expired); err != nil || s.cfg.To == "" || !to.HasOwnKey() {
		return err
	}
	return remote.RemoveIfBefore(ctx, bucket.Dir(to), expired)
}
