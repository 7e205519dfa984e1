package cli

import (
	"archive/tar"
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/supervisor/datadir"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
	"github.com/limpet-games/limpet/wire"
)

// errNotInSource means that a source does not have a room.
var errNotInSource = errors.New("no earlier state of this room")

// source has states of rooms. get is safe for concurrent use.
type source struct {
	get   func(ctx context.Context, room string) (api.Exported, error)
	close func()
}

// openSource opens what --from names. Without it, the source is the current state.
func (d *dataCommand) openSource(ctx context.Context, kind string) (source, error) {
	name := d.from
	if _, err := os.Stat(name); err == nil && name != api.FromKept {
		return d.openFile(ctx, name, kind)
	}
	if id, err := wire.ParseRoom(name); err == nil && snapshot.IsAside(id) {
		if id.Kind() != kind {
			return source{}, fmt.Errorf("%s is not of the kind %s", id, kind)
		}
		return d.clusterSource(api.FromStore, name), nil
	}
	if name == "" || name == api.FromKept {
		return d.clusterSource(name, ""), nil
	}
	age, err := parseAge(name)
	if err != nil {
		return source{}, fmt.Errorf("--from %s: no such file, and neither an age such as 1d, an archived room, nor kept", name)
	}
	if name, err = d.scheduledBackup(age); err != nil {
		return source{}, err
	}
	return d.openFile(ctx, name, kind)
}

// clusterSource reads the cluster's own store. If archive is set, it stands for every room.
func (d *dataCommand) clusterSource(from, archive string) source {
	return source{close: func() {}, get: func(ctx context.Context, room string) (api.Exported, error) {
		o := api.ExportOrder{Room: room, Field: d.field, From: from}
		if archive != "" {
			o.Room = archive
		}
		s, err := admin.ExportState.Call(ctx, &d.Client, o)
		if from != "" && admin.IsNotFound(err) {
			err = fmt.Errorf("%w is kept", errNotInSource)
		}
		s.Room = room
		return s, err
	}}
}

// scheduledBackup returns the newest backup that has at least the given age.
func (d *dataCommand) scheduledBackup(age time.Duration) (string, error) {
	local, err := d.program.local(d.data)
	if err != nil {
		return "", err
	}
	var all []datadir.Backup
	if local.Store != "" && len(d.URLs) > 0 && slices.Contains(local.Ops, strings.TrimSuffix(d.URLs[0], "/")) {
		if all, err = datadir.Dir(filepath.Dir(local.Store)).Backups(); err != nil {
			return "", err
		}
	}
	if len(all) == 0 {
		return "", errors.New("found no scheduled backups of this cluster: run this on its server, with --data DIR if necessary, or name a file")
	}
	for _, b := range all {
		if time.Since(b.Time) >= age {
			d.notef("using the backup of %s", b.Time.Local().Format(time.DateTime))
			return b.Path, nil
		}
	}
	oldest := all[len(all)-1]
	return "", fmt.Errorf("no backup is that old; the oldest, of %s, is %s", oldest.Time.Local().Format(time.DateTime), oldest.Path)
}

func (d *dataCommand) openFile(ctx context.Context, name, kind string) (source, error) {
	file, err := os.Open(name)
	if err != nil {
		return source{}, err
	}
	defer func() { _ = file.Close() }()
	in := bufio.NewReader(file)
	head, _ := in.Peek(262) // a shorter file is no backup
	if bytes.HasSuffix(head, []byte("\x00ustar")) {
		return source{}, fmt.Errorf("%s has been decompressed: compress it with gzip again", name)
	}
	isArchive := bytes.HasPrefix(head, []byte("\x1f\x8b"))
	if !isArchive && !bytes.HasPrefix(head, []byte("SQLite format 3")) {
		return d.openExport(name, kind)
	}
	dir, err := os.MkdirTemp("", "limpet-backup-")
	if err != nil {
		return source{}, err
	}
	store, err := openBackup(ctx, name, in, isArchive, dir)
	if err != nil {
		return source{}, errors.Join(fmt.Errorf("read the backup %s: %w", name, err), os.RemoveAll(dir))
	}
	get := func(ctx context.Context, room string) (api.Exported, error) {
		all, err := store.Load(ctx, []wire.RoomID{wire.RoomID(room)})
		if err != nil {
			return api.Exported{}, err
		}
		l := all[0]
		if l.Closed || errors.Is(l.Err, snapshot.ErrNoRoom) || l.Err == nil && l.Data == nil && len(l.Journal.Entries) == 0 {
			return api.Exported{}, fmt.Errorf("%w is in the backup", errNotInSource)
		} else if l.Err != nil {
			return api.Exported{}, l.Err
		}
		return admin.ExportState.Call(ctx, &d.Client, api.ExportOrder{Room: room, Field: d.field,
			Backup: &api.StoredCopy{Claim: l.Claim, Data: l.Data, Journal: l.Journal, Note: l.Note}})
	}
	return source{get, func() { _, _ = store.Shut(), os.RemoveAll(dir) }}, nil
}

// openBackup verifies a backup, and opens a copy of it in dir.
func openBackup(ctx context.Context, name string, in io.Reader, isArchive bool, dir string) (*sqlitestore.Store, error) {
	if isArchive {
		name = filepath.Join(dir, "backup.db")
		defer func() { _ = os.Remove(name) }()
		if err := extractStore(in, name); err != nil {
			return nil, err
		}
	}
	if _, err := sqlitestore.Restore(ctx, name, dir); err != nil {
		return nil, err
	}
	return sqlitestore.OpenReadOnly(ctx, dir, sqlitestore.Config{})
}

// extractStore copies the store in a backup of limpet serve to a file.
func extractStore(in io.Reader, name string) error {
	compressed, err := gzip.NewReader(in)
	if err != nil {
		return err
	}
	for archive := tar.NewReader(compressed); ; {
		h, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return errors.New("it has no rooms; with Redis, restore from a file of limpet data export")
		} else if err != nil {
			return err
		}
		if path.Clean(h.Name) != path.Join(datadir.Store, sqlitestore.FileName) {
			continue
		}
		file, err := os.Create(name)
		if err != nil {
			return err
		}
		if _, err = io.Copy(file, archive); err == nil {
			_, err = io.Copy(io.Discard, compressed) // the checksum is at the end
		}
		return errors.Join(err, file.Close())
	}
}

func (d *dataCommand) openExport(name, kind string) (source, error) {
	all, err := readStates(name, d.std.In)
	if err != nil {
		return source{}, err
	}
	byRoom := map[string]fileState{}
	for _, s := range all {
		if wire.RoomID(s.Room).Kind() == kind && s.Version != nil {
			byRoom[s.Room] = s
		}
	}
	if len(byRoom) == 0 {
		return source{}, fmt.Errorf("%s is not an export of rooms of the kind %s", name, kind)
	}
	return source{close: func() {}, get: func(_ context.Context, room string) (api.Exported, error) {
		s, ok := byRoom[room]
		if !ok {
			return api.Exported{}, fmt.Errorf("%w is in %s", errNotInSource, name)
		}
		err := s.narrow(d.field)
		s.Exported.Version = *s.Version
		return s.Exported, err
	}}, nil
}
