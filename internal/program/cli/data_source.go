package cli

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"time"

	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/backup"
	"github.com/limpet-games/limpet/internal/ops/restore"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

type source = restore.Source

// openSource opens what --from names. Without it, the source is the current state.
func (d *dataCommand) openSource(ctx context.Context, kind string) (source, error) {
	name := d.from
	switch info, err := os.Stat(name); {
	case err != nil:
	case info.IsDir():
		return d.openDirectory(ctx, name, kind)
	default:
		return d.openFile(ctx, name, kind)
	}
	if id, err := wire.ParseRoom(name); err == nil && snapshot.IsAside(id) {
		if id.Kind() != kind {
			return source{}, fmt.Errorf("%s is not of the kind %s", id, kind)
		}
		return restore.FromCluster(d.Data(), api.FromStore, name), nil
	}
	if name == "" {
		return restore.FromCluster(d.Data(), name, ""), nil
	}
	if name == "kept" {
		return source{}, errors.New("--from kept is gone: find the deploy with limpet data changes, and pass its ID to --before")
	}
	at, err := flags.ParseTime(name, time.Now())
	if err != nil {
		return source{}, fmt.Errorf("--from: no such file or archived room, and not a time: %w", err)
	}
	return d.openTime(ctx, at, kind)
}

func (d *dataCommand) openFile(ctx context.Context, name, kind string) (source, error) {
	store, err := backup.OpenFile(ctx, name)
	if errors.Is(err, backup.ErrNotBackup) {
		return d.openExport(name, kind)
	}
	if err != nil {
		return source{}, err
	}
	return d.storeSource(store, kind), nil
}

func (d *dataCommand) storeSource(store *backup.Store, kind string) source {
	s := restore.FromBackup(d.Data(), store, kind)
	s.Close = store.Discard
	return s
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
	return restore.FromFile(name, maps.Keys(byRoom), func(room, field string) (api.Exported, error) {
		s := byRoom[room]
		err := s.narrow(field)
		s.Exported.Version = *s.Version
		return s.Exported, err
	}), nil
}
