package offsite

import (
	"context"
	"errors"
	"time"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/backup"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
)

// LookupTimeout limits how long a command that can do without the bucket waits for it.
const LookupTimeout = 30 * time.Second

// List returns the backups of a data directory: those in its bucket, in its default directory and in its archives. With an
// error, it still returns those that it has found.
func List(ctx context.Context, dir datadir.Dir) ([]backup.Backup, error) {
	all, failure := backup.Archives(dir)
	add := func(more []backup.Backup, err error) { all, failure = append(all, more...), errors.Join(failure, err) }
	if local := DefaultOf(dir); local.HasOwnKey() {
		add(local.List(ctx, ""))
	}
	to, err := LastDestination(dir)
	if add(nil, err); to != "" {
		add(to.List(ctx, dir.Path(datadir.BackupKey)))
	}
	return all, failure
}

// List returns the backups in d, oldest first. key is as for Repository.
func (d Destination) List(ctx context.Context, key string) (all []backup.Backup, err error) {
	r, err := d.Repository(key)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, LookupTimeout)
	defer cancel()
	ids, err := remote.List(ctx, r.Bucket)
	if err != nil {
		return nil, err
	}
	for _, id := range ids {
		fetch := func(ctx context.Context, dir string) (time.Time, error) { return fetchRooms(ctx, r, id, dir) }
		all = append(all, backup.Backup{Time: id.Time, Place: r.Bucket.String(), Fetch: fetch})
	}
	return all, nil
}

func fetchRooms(ctx context.Context, r remote.Repository, id remote.ID, dir string) (asOf time.Time, err error) {
	m, err := r.Manifest(ctx, id)
	if err == nil {
		err = r.RestoreStore(ctx, m, dir)
	}
	if err != nil || len(m.Layers) > 0 {
		return id.Time, err
	}
	return m.OfRedis.At, nil
}

// TimeOf returns a value of --at that selects a backup.
func TimeOf(id remote.ID) string { return id.Time.Format("2006-01-02T15:04:05.000Z07:00") }
