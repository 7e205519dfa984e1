package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/ops/backup"
	"github.com/limpet-games/limpet/internal/ops/backup/offsite"
	"github.com/limpet-games/limpet/internal/ops/restore"
)

// openTime opens the newest backup that is not newer than at.
func (d *dataCommand) openTime(ctx context.Context, at time.Time, kind string) (source, error) {
	all, unlisted := d.listBackups(ctx)
	if unlisted != nil && len(all) > 0 {
		d.notef("some backups cannot be read, and may be closer to that time: %v", unlisted)
	}
	if b, ok := backup.Latest(all, at); ok {
		return d.openBackup(ctx, b, kind)
	}
	if s, found, err := restore.FromSchedule(ctx, d.reader(), at, kind); found || err != nil {
		return s, err
	}
	switch {
	case len(all) > 0:
		oldest := slices.MinFunc(all, func(a, b backup.Backup) int { return a.Time.Compare(b.Time) })
		return source{}, fmt.Errorf("no backup is that old; the oldest, of %s, is in %s", localTime(oldest.Time), oldest.Place)
	case unlisted != nil:
		return source{}, unlisted
	}
	return source{}, errors.New("found no backups of this cluster: run this on its server, with --data DIR if necessary, " +
		"set --backup-to and --backup-key, or name a directory")
}

// listBackups returns the backups of the local server if the command goes to that, or those that the flags name. With an
// error, it still returns those that it has found.
func (d *dataCommand) listBackups(ctx context.Context) ([]backup.Backup, error) {
	local, localErr := d.program.local(d.data)
	isLocal := local.Dir != "" && len(d.URLs) > 0 && slices.Contains(local.Ops, strings.TrimSuffix(d.URLs[0], "/"))
	if isLocal && d.backupKey == "" { // --backup-to alone is the variable of serve
		return offsite.List(ctx, local.Dir)
	}
	to, err := offsite.ParseDestination(d.backupTo)
	if err != nil || to == "" {
		return nil, cmp.Or(err, localErr)
	}
	return to.List(ctx, d.backupKey)
}

// openDirectory opens the newest backup in a directory.
func (d *dataCommand) openDirectory(ctx context.Context, name, kind string) (source, error) {
	dir, err := filepath.Abs(name)
	if err != nil {
		return source{}, err
	}
	all, err := offsite.Destination(dir).List(ctx, d.backupKey)
	if err == nil && len(all) == 0 {
		err = errors.New("it has no backups")
	}
	if err != nil {
		return source{}, fmt.Errorf("--from %s: %w", name, err)
	}
	return d.openBackup(ctx, all[len(all)-1], kind)
}

func (d *dataCommand) openBackup(ctx context.Context, b backup.Backup, kind string) (source, error) {
	store, err := b.Open(ctx)
	if err != nil {
		return source{}, err
	}
	d.notef("using the backup of %s", localTime(store.Of.Time))
	return d.storeSource(store, kind), nil
}
