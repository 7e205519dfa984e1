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

	"github.com/limpet-games/limpet/internal/backup"
	"github.com/limpet-games/limpet/internal/ops/restore"
	"github.com/limpet-games/limpet/internal/supervisor/datadir"
)

// openTime opens the latest states that are not newer than at. With Redis they are in the bucket, which has a backup for every
// minute, or else in the scheduled copies. Otherwise they are in a backup of the server.
func (d *dataCommand) openTime(ctx context.Context, at time.Time, kind string) (source, error) {
	store, err := d.openBackupOfRedis(ctx, at)
	tooOld, isTooOld := errors.AsType[*backup.TooOldError](err)
	switch {
	case err == nil:
		d.notef("using the remote backup of %s", localTime(store.Of.Time))
		return d.storeSource(store, kind), nil
	case !isTooOld && !errors.Is(err, backup.ErrNone):
		d.notef("the remote backups are left out: %v", err)
	}
	if s, found, err := restore.FromSchedule(ctx, d.reader(), at, kind); found || err != nil {
		return s, err
	}
	if isTooOld {
		return source{}, describeTooOld(tooOld)
	}
	return d.openBackupAt(ctx, at, kind)
}

// openBackupOfRedis opens a backup in the bucket that the flags name, or in that of this machine's nodes if they use Redis.
func (d *dataCommand) openBackupOfRedis(ctx context.Context, at time.Time) (_ *backup.Store, err error) {
	var all []backup.Backup
	local, _ := d.program.local(d.data) // openBackupAt reports the error, if the directory matters
	switch isNamed := d.backupTo != "" && d.backupTo != "off"; {
	case isNamed && d.backupKey != "":
		all, err = d.program.Bucket(ctx, d.backupTo, d.backupKey)
	case d.asks(local) && local.Store == "" && local.Dir != "" && d.program.Remote != nil:
		all, err = d.program.Remote(ctx, local.Dir)
	case isNamed && !d.asks(local):
		err = errors.New("--backup-to requires --backup-key")
	}
	if err != nil {
		return nil, err
	}
	return backup.ListingOf(all).Open(ctx, at)
}

// asks reports whether the command goes to the nodes of a local server.
func (d *dataCommand) asks(local Local) bool {
	return len(d.URLs) > 0 && slices.Contains(local.Ops, strings.TrimSuffix(d.URLs[0], "/"))
}

// openBackupAt opens the newest backup that is not newer than at, on the server or off it.
func (d *dataCommand) openBackupAt(ctx context.Context, at time.Time, kind string) (source, error) {
	local, err := d.program.local(d.data)
	if err != nil {
		return source{}, err
	}
	none := errors.New("found no scheduled backups of this cluster, and no scheduled copies from that time: run this on its server, " +
		"with --data DIR if necessary, set --backup-to and --backup-key, or name a file")
	if local.Store == "" || !d.asks(local) {
		return source{}, none
	}
	all, err := backup.List(ctx, datadir.Dir(filepath.Dir(local.Store)), d.program.Remote)
	if err != nil {
		return source{}, err
	}
	store, err := all.Open(ctx, at)
	if all.RemoteErr != nil {
		d.notef("the remote backups cannot be read, and may be closer to that time: %v", all.RemoteErr)
	}
	switch e, tooOld := errors.AsType[*backup.TooOldError](err); {
	case tooOld:
		return source{}, describeTooOld(e)
	case errors.Is(err, backup.ErrNone):
		return source{}, none
	case err != nil:
		return source{}, err
	case store.Of.Path == "":
		d.notef("using the remote backup of %s", localTime(store.Of.Time))
	default:
		d.notef("using the backup of %s", localTime(store.Of.Time))
	}
	return d.storeSource(store, kind), nil
}

func describeTooOld(e *backup.TooOldError) error {
	return fmt.Errorf("%w; the oldest, of %s, is %s", e, localTime(e.Oldest.Time), cmp.Or(e.Oldest.Path, "a remote one"))
}
