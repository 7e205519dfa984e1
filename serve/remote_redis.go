package serve

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/limpet-games/limpet/internal/ops/deletion"
	"github.com/limpet-games/limpet/internal/remotebackup"
	"github.com/limpet-games/limpet/serve/internal/rediscopy"
	"github.com/limpet-games/limpet/snapshot/redisstore"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
)

// roomsEntry is a remote backup's copy of the rooms in Redis. Its version is the time at which the copy began.
const roomsEntry = sqlitestore.FileName

// redisRooms provides what remote backups include of Redis: the records of deleted users each time, and the rooms at the
// interval of the scheduled backups.
type redisRooms struct {
	settings *settings
	scratch  string    // a directory that it may replace
	copied   time.Time // when the last complete copy began
}

func (r *redisRooms) use(f func(*redisstore.Store) error) error {
	store, err := r.settings.openRedis()
	if err != nil {
		return err
	}
	defer func() { _ = store.Shut() }() // it was only read
	if err := f(store); err != nil {
		return fmt.Errorf("copy from Redis: %w", err)
	}
	return nil
}

func (r *redisRooms) files(ctx context.Context) ([]remotebackup.File, error) {
	var records []byte
	err := r.use(func(store *redisstore.Store) (err error) {
		records, err = deletion.Export(ctx, store)
		return err
	})
	began := r.copied
	if time.Since(began) >= cmp.Or(r.settings.backups.Every, time.Hour) {
		began = time.Now()
	}
	rooms := remotebackup.File{Name: roomsEntry, Version: began.UTC().Format(time.RFC3339Nano), Write: func(w io.Writer) error {
		err := r.writeRooms(ctx, w)
		if err == nil {
			r.copied = began
		}
		return err
	}}
	return []remotebackup.File{remotebackup.FileOf(remotebackup.DeletionsFile, records), rooms}, err
}

func (r *redisRooms) writeRooms(ctx context.Context, w io.Writer) error {
	if err := os.RemoveAll(r.scratch); err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(r.scratch) }() // or the next call does
	if err := r.use(func(store *redisstore.Store) error { return rediscopy.Copy(ctx, store, r.scratch) }); err != nil {
		return err
	}
	return sendFile(w, filepath.Join(r.scratch, sqlitestore.FileName))
}
