package cli

import (
	"archive/tar"
	"bufio"
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/supervisor/datadir"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
	"github.com/limpet-games/limpet/wire"
)

// errNotInSource means that a source does not have a room.
var errNotInSource = errors.New("no earlier state of this room")

// source has states of rooms.
type source struct {
	// get returns a room's state, or one field of it. It is safe for concurrent use.
	get func(ctx context.Context, room, field string) (earlier, error)
	// rooms lists its rooms of the kind. It is nil if the states are copies in the cluster's store.
	rooms   func(ctx context.Context, visit func([]string)) error
	since   time.Time // rooms that are unchanged since then need no restore
	archive string    // the archived room that stands for any room
	close   func()
}

// earlier is a state, and the copy or backup of the whole room that has it, if there is one.
type earlier struct {
	api.Exported
	key    string
	backup *api.StoredCopy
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
	at, err := flags.ParseTime(name, time.Now())
	if err != nil {
		return source{}, fmt.Errorf("--from: no such file or archived room, and not a time: %w", err)
	}
	return d.openTime(ctx, at, kind)
}

// clusterSource reads the cluster's own store. If archive is set, it stands for every room.
func (d *dataCommand) clusterSource(from, archive string) source {
	return source{archive: archive, close: func() {}, get: func(ctx context.Context, room, field string) (earlier, error) {
		s, err := admin.ExportState.Call(ctx, &d.Client, api.ExportOrder{Room: cmp.Or(archive, room), Field: field, From: from})
		if from != "" && admin.IsNotFound(err) {
			err = fmt.Errorf("%w is kept", errNotInSource)
		}
		s.Room = room
		return earlier{Exported: s}, err
	}}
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
	return d.openStore(ctx, "the backup "+name, kind, func(ctx context.Context, dir string) error {
		file := name
		if isArchive {
			file = filepath.Join(dir, "backup.db")
			defer func() { _ = os.Remove(file) }()
			if err := extractStore(in, file); err != nil {
				return err
			}
		}
		_, err := sqlitestore.Restore(ctx, file, dir) // which verifies it
		return err
	})
}

// openStore opens the store that fetch writes to a temporary directory.
func (d *dataCommand) openStore(ctx context.Context, what, kind string, fetch func(ctx context.Context, dir string) error) (source, error) {
	dir, err := os.MkdirTemp("", "limpet-backup-")
	if err != nil {
		return source{}, err
	}
	b := backupSource{dataCommand: d, kind: kind}
	if err = fetch(ctx, dir); err == nil {
		b.store, err = sqlitestore.OpenReadOnly(ctx, dir, sqlitestore.Config{})
	}
	if err != nil {
		return source{}, errors.Join(fmt.Errorf("read %s: %w", what, err), os.RemoveAll(dir))
	}
	return source{get: b.get, rooms: b.rooms, close: func() { _, _ = b.store.Shut(), os.RemoveAll(dir) }}, nil
}

// backupSource reads the rooms of one kind from a backup. A host decodes them.
type backupSource struct {
	*dataCommand
	store *sqlitestore.Store
	kind  string
}

func (b backupSource) get(ctx context.Context, room, field string) (s earlier, err error) {
	all, err := b.store.Load(ctx, []wire.RoomID{wire.RoomID(room)})
	if err != nil {
		return s, err
	}
	l := all[0]
	switch {
	case l.Err != nil && !errors.Is(l.Err, snapshot.ErrNoRoom):
		return s, fmt.Errorf("unreadable in the backup: %w", l.Err)
	case l.Closed, l.Data == nil && len(l.Journal.Entries) == 0:
		return s, fmt.Errorf("%w is in the backup", errNotInSource)
	}
	s.backup = &api.StoredCopy{Claim: l.Claim, Data: l.Data, Journal: l.Journal, Note: l.Note}
	s.Exported, err = admin.ExportState.Call(ctx, &b.Client, api.ExportOrder{Room: room, Field: field, Backup: s.backup})
	return s, err
}

func (b backupSource) rooms(ctx context.Context, visit func([]string)) error {
	const pageSize = 1000
	for cursor := ""; ; {
		page, next, err := b.store.List(ctx, cursor, pageSize)
		if err != nil {
			return fmt.Errorf("read the backup: %w", err)
		}
		var rooms []string
		for _, e := range page {
			if id := e.Claim.Room; !e.Closed && id.Kind() == b.kind && !snapshot.IsAside(id) {
				rooms = append(rooms, string(id))
			}
		}
		visit(rooms)
		if cursor = next; cursor == "" {
			return nil
		}
	}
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
			return errors.New("it has no rooms; with Redis, restore from a time, or from a file of limpet data export")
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
	rooms := func(_ context.Context, visit func([]string)) error {
		visit(slices.Sorted(maps.Keys(byRoom)))
		return nil
	}
	return source{rooms: rooms, close: func() {}, get: func(_ context.Context, room, field string) (earlier, error) {
		s, ok := byRoom[room]
		if !ok {
			return earlier{}, fmt.Errorf("%w is in %s", errNotInSource, name)
		}
		err := s.narrow(field)
		s.Exported.Version = *s.Version
		return earlier{Exported: s.Exported}, err
	}}, nil
}
