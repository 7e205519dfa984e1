package recovery

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"

	"github.com/limpet-games/limpet/internal/base/sys/display"
	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/backup"
	"github.com/limpet-games/limpet/internal/ops/backup/merge"
	"github.com/limpet-games/limpet/internal/ops/backup/offsite"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
	"github.com/limpet-games/limpet/snapshot/storedump"
	"github.com/limpet-games/limpet/snapshot/storeloss"
)

// mergeInto gives a store what it lacks of the unpacked backup, and notes the result first. local is what that store knows of
// deletions and bans.
func (p *Plan) mergeInto(ctx context.Context, store merge.Store, name string, local backup.Lasting, later laterBackups) (all merge.Result, err error) {
	run := func(dir string, made time.Time, stamp storeloss.Stamp) error {
		notes := len(p.notes)
		if err := p.keepLasting(ctx, dir, local, later); err != nil {
			return err
		}
		return p.export(ctx, dir, func(rooms storedump.Source) error {
			b := merge.Backup{Source: rooms, Time: made, Stamp: stamp}
			r, err := merge.Run(ctx, store, b, func(done merge.Result) { p.req.progress(done.Restored + done.Kept) })
			if !r.Settled { // they are about rooms that have come back
				p.notes = p.notes[:notes]
			}
			if !all.Settled {
				all = r
			} else {
				all.Restored, all.Diverged = all.Restored+r.Restored, append(all.Diverged, r.Diverged...)
			}
			return err
		})
	}
	if err := p.mergeGivenUp(ctx, store, run); err != nil {
		return all, err
	}
	if err := run(p.staging.Path(datadir.Store), p.made.time, p.stampFor(later)); err != nil {
		return all, err
	}
	p.unchanged = !all.Settled
	p.notes = slices.Insert(p.notes, 0, p.describeMerge(all, name)...)
	return all, nil
}

// export reads an unpacked store. A room that was damaged before it was backed up must not keep the others from coming back.
func (p *Plan) export(ctx context.Context, dir string, use func(storedump.Source) error) error {
	err := sqlitestore.Export(ctx, dir, use)
	damage, isDamaged := errors.AsType[*sqlitestore.DamageError](err)
	if !isDamaged {
		return err
	}
	p.notes.Addf("The backup has only what is readable of a damaged store: %v", damage)
	if _, _, err := sqlitestore.Repair(ctx, dir); err != nil {
		return err
	}
	return sqlitestore.Export(ctx, dir, use)
}

// mergeGivenUp merges the last backup from before a loss that an operator has accepted. The later ones lack the same as the store.
func (p *Plan) mergeGivenUp(ctx context.Context, store merge.Store, run func(dir string, made time.Time, stamp storeloss.Stamp) error) error {
	beat, err := store.Beat(ctx, "restore", 0)
	if err != nil {
		return err
	}
	loss, err := storeloss.Read(ctx, store)
	if err != nil || !loss.IsAccepted(storeloss.ID(beat.Mark)) || p.isChosen() {
		return err
	}
	id, exists := remote.Latest(p.named.backups, loss.Since)
	if !exists || id == p.named.head() {
		return nil
	}
	dir := p.staging.Path("before-loss")
	defer removeAll(dir)
	m, err := p.named.Manifest(ctx, id)
	if err == nil {
		err = p.named.RestoreStore(ctx, m, dir)
	}
	if err != nil {
		return fmt.Errorf("read the last backup from before the loss that was accepted: %w", err)
	}
	p.notes.Addf("A loss was accepted, so the last backup from before that was compared too: that of %s.", offsite.TimeOf(id))
	return run(dir, id.Time, m.Stamp)
}

// stampFor returns the stamp of the restored store. An operator who names a time gives up what later backups have.
func (p *Plan) stampFor(later laterBackups) storeloss.Stamp {
	if p.isChosen() {
		return max(storeloss.StampOf(time.Now()), later.head.Manifest.Stamp, p.made.stamp)
	}
	return p.made.stamp
}

// maxListed limits the rooms that a note names one by one.
const maxListed = 1000

func (p *Plan) describeMerge(r merge.Result, name string) (notes backup.Notes) {
	rooms := func(n int) string { return english.Plural(n, "room", "") }
	switch {
	case r.Restored == 0:
		notes.Addf("0 of the backup's %s came back, because %s has the same state of each, or a later one.", rooms(r.Kept+r.Expired), name)
	case r.Kept == 0:
		notes.Addf("%s came back from the backup into %s.", rooms(r.Restored), name)
	default:
		notes.Addf("%s came back from the backup into %s. It has kept its own state of %d more, which is the same or later. What "+
			"passed between those and the restored ones since the backup may be lost or doubled.", rooms(r.Restored), name, r.Kept)
	}
	if !r.Settled {
		notes.Addf("To return every room to a backup, stop the game, and add --at TIME, or --at now for the newest.")
	}
	if r.Expired > 0 {
		notes.Addf("The store lacks %s of the backup, which may have been closed since. The backup is too old to tell, so they stay gone. "+
			"To bring one back, use limpet data restore.", rooms(r.Expired))
	}
	if len(r.Diverged) == 0 {
		return notes
	}
	var list strings.Builder
	for _, d := range r.Diverged[:min(len(r.Diverged), maxListed)] {
		has, other := "its own state", "the backup's"
		if d.HasBackup {
			has, other = "the backup's state", "its own"
		}
		fmt.Fprintf(&list, "\n  %s has %s, and %s is in %s", display.Printable(string(d.Room)), has, other, display.Printable(string(d.Archive)))
	}
	if len(r.Diverged) > maxListed {
		list.WriteString("\n  limpet set-aside lists the others")
	}
	notes.Addf("Two histories have diverged in %s, which ran while the store was behind. The later state wins, and the other is archived. "+
		"To choose that one, run limpet set-aside ROOM, and then limpet put-back ARCHIVE.%s", rooms(len(r.Diverged)), list.String())
	return notes
}
