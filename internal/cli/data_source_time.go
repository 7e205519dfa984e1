package cli

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/supervisor/datadir"
)

// openTime opens the latest states that are not newer than at: from scheduled copies if hosts made them then, and
// otherwise from a backup.
func (d *dataCommand) openTime(ctx context.Context, at time.Time, kind string) (source, error) {
	list, err := admin.ListChanges.Call(ctx, &d.Client, api.ChangesOrder{})
	if err != nil && !admin.KeepsNoRecord(err) {
		return source{}, err
	}
	every := scheduleAt(list.Changes, kind, at)
	if every == 0 || time.Since(at) >= api.CopiesKeptFor {
		return d.openBackupAt(ctx, at, kind)
	}
	d.notef("using the scheduled copies up to %s", localTime(at))
	return source{since: at, close: func() {}, get: func(ctx context.Context, room, field string) (earlier, error) {
		return d.stateAt(ctx, api.ExportOrder{Room: room, Field: field}, at, every)
	}}, nil
}

// scheduleAt returns the interval of a kind's scheduled copies at a time, or 0 unless they have been made ever since.
func scheduleAt(latestFirst []api.Change, kind string, at time.Time) time.Duration {
	for _, c := range latestFirst {
		if _, serves := c.KeepSeconds[kind]; serves && (c.CopySeconds == 0 || !c.Time.After(at)) {
			return time.Duration(c.CopySeconds * float64(time.Second))
		}
	}
	return 0
}

// stateAt returns a room's latest known state that is not newer than at. That is the first state after at if it was saved
// before, and otherwise the last copy before at.
func (d *dataCommand) stateAt(ctx context.Context, o api.ExportOrder, at time.Time, every time.Duration) (earlier, error) {
	c, err := d.copiesOf(ctx, o.Room)
	if err != nil {
		return earlier{}, err
	}
	next, _ := slices.BinarySearchFunc(c.Copies, at, func(c api.Copy, t time.Time) int { return c.Time.Compare(t) })
	hasNext := next < len(c.Copies)
	if !hasNext && !c.Gone {
		s, err := admin.ExportState.Call(ctx, &d.Client, api.ExportOrder{Room: o.Room, Field: o.Field, From: api.FromStore})
		saved := s.Saved
		if err != nil && o.Field != "" { // the room may have lost the field since
			whole, failed := admin.ExportState.Call(ctx, &d.Client, api.ExportOrder{Room: o.Room, From: api.FromStore})
			if failed != nil {
				return earlier{}, failed
			}
			saved = whole.Saved
		}
		if !saved.After(at) {
			return earlier{Exported: s}, err
		}
	}
	none := fmt.Errorf("%w is kept from that time", errNotInSource)
	endedWithoutCopy := c.Gone && !c.Lost && !hasNext
	switch {
	case hasNext && !c.Copies[next].Saved.After(at):
		o.Copy = c.Copies[next].Key
	case next == 0 || c.Copies[next-1].Cause == api.CauseEnd:
		return earlier{}, none
	case endedWithoutCopy && at.Sub(c.Copies[next-1].Time) > every: // it was short-lived, and had ended by then
		return earlier{}, none
	default:
		o.Copy = c.Copies[next-1].Key
	}
	s, err := admin.ExportState.Call(ctx, &d.Client, o)
	return earlier{Exported: s, key: o.Copy}, err
}

// openBackupAt opens the newest backup that is not newer than at, on the server or off it.
func (d *dataCommand) openBackupAt(ctx context.Context, at time.Time, kind string) (source, error) {
	local, err := d.program.local(d.data)
	if err != nil {
		return source{}, err
	}
	none := errors.New("found no scheduled backups of this cluster, and no scheduled copies from that time: run this on its server, " +
		"with --data DIR if necessary, or name a file")
	if local.Store == "" || len(d.URLs) == 0 || !slices.Contains(local.Ops, strings.TrimSuffix(d.URLs[0], "/")) {
		return source{}, none
	}
	dir := datadir.Dir(filepath.Dir(local.Store))
	all, err := dir.Backups()
	if err != nil {
		return source{}, err
	}
	var nearest datadir.Backup
	if i := slices.IndexFunc(all, func(b datadir.Backup) bool { return !b.Time.After(at) }); i >= 0 {
		nearest = all[i]
	}
	if d.program.Remote != nil {
		switch taken, fetch, err := d.program.Remote(ctx, dir, at); {
		case err != nil:
			d.notef("the remote backups cannot be read, and may be closer to that time: %v", err)
		case taken.After(nearest.Time):
			d.notef("using the remote backup of %s", localTime(taken))
			return d.openStore(ctx, "the remote backup", kind, fetch)
		}
	}
	switch {
	case len(all) == 0:
		return source{}, none
	case nearest.Path == "":
		oldest := all[len(all)-1]
		return source{}, fmt.Errorf("no backup is that old; the oldest, of %s, is %s", localTime(oldest.Time), oldest.Path)
	}
	d.notef("using the backup of %s", localTime(nearest.Time))
	return d.openFile(ctx, nearest.Path, kind)
}
