package recovery

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/internal/base/sys/display"
	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/backup"
	"github.com/limpet-games/limpet/internal/ops/backup/merge"
	"github.com/limpet-games/limpet/internal/ops/backup/offsite"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
	"github.com/limpet-games/limpet/snapshot/storedump"
	"github.com/limpet-games/limpet/snapshot/storeloss"
	"github.com/limpet-games/limpet/wire"
)

// keepsStore reports whether the embedded store stays, so that the backup is merged into it.
func (p *Plan) keepsStore() bool {
	isRelated := !p.req.TestCopy && !p.replacesTestCopy() && backup.Related(p.req.Dir, p.staging)
	hasLostSecrets := !p.req.TestCopy && p.named.from == offsite.DefaultOf(p.req.Dir) && !p.req.Dir.Has(datadir.ClusterKey)
	isOwn := p.req.RoomsOnly || hasLostSecrets || p.noBackups != nil || p.replacesOwnData() || isRelated
	return isOwn && !p.isChosen() && hasRepairableStore(p.req.Store)
}

// hasRepairableStore reports whether a directory has a SQLite store of at least one page.
func hasRepairableStore(dir string) bool {
	const pageSize = 4096
	info, err := os.Stat(filepath.Join(dir, sqlitestore.FileName))
	return err == nil && info.Size() >= pageSize
}

// replaceStore makes the unpacked store the embedded one, and leaves the rest of its directory as it is.
func (p *Plan) replaceStore(ctx context.Context) (replaced string, err error) {
	if !backup.HasStore(p.staging.Path(datadir.Store)) {
		return "", errors.New("the file has no rooms, so nothing was changed")
	}
	return sqlitestore.Restore(ctx, p.staging.Path(datadir.Store, sqlitestore.FileName), p.req.Store)
}

// sqliteTarget is a SQLite store that no host uses.
type sqliteTarget struct {
	*sqlitestore.Store
	storedump.Target
}

// repairStore keeps all that is readable of the embedded store, and merges the backup into it, if there is one.
func (p *Plan) repairStore(ctx context.Context, later laterBackups) (replaced string, err error) {
	damage, replaced, err := sqlitestore.Repair(ctx, p.req.Store)
	if err != nil {
		return "", fmt.Errorf("%w\nto replace it with the newest backup, add --at now", err)
	}
	store, err := sqlitestore.Open(ctx, p.req.Store, sqlitestore.Config{})
	if err != nil {
		return replaced, err
	}
	defer func() { err = errors.Join(err, store.Shut()) }()
	mirror, err := sqlitestore.OpenMirror(ctx, p.req.Store)
	if err != nil {
		return replaced, err
	}
	defer func() { err = errors.Join(err, mirror.Close()) }()
	switch {
	case p.noBackups == nil && !backup.HasStore(p.staging.Path(datadir.Store)):
		return replaced, errors.New("the backup has no rooms, because they were in Redis")
	case p.noBackups == nil:
		var result merge.Result
		result, err = p.mergeInto(ctx, sqliteTarget{store, mirror}, "the store", backup.LastingIn(ctx, p.req.Store, &p.notes), later)
		if err == nil {
			err = p.returnLostSecrets()
		}
		if err == nil && result.Settled {
			err = p.rejoinBucket()
		}
	case damage == nil:
		return "", p.noBackups
	default:
		p.notes.Addf("The store was damaged. It now has all that was readable, but there is no backup for the rest.")
		err = giveUp(ctx, store)
	}
	if err != nil || damage == nil {
		return replaced, err
	}
	return replaced, p.noteDamage(ctx, store, damage)
}

// giveUp lets the rooms of a store start as they are.
func giveUp(ctx context.Context, store storeloss.Store) error {
	beat, err := store.Beat(ctx, "restore", 0)
	if err != nil {
		return err
	}
	_, err = storeloss.Update(ctx, store, func(l *storeloss.Loss) error {
		l.Record = storeloss.Record{} // it would make a later restore suspect every room
		l.Settle(storeloss.ID(beat.Mark), beat.Time)
		return nil
	})
	return err
}

// rejoinBucket lets a server whose whole directory was outdated go on with its backups, once it has seen that no other server does.
func (p *Plan) rejoinBucket() error {
	head := p.source.head()
	if p.req.RoomsOnly || p.isCarried || p.before.Holds(head) {
		return nil
	}
	dir := p.req.Dir.Path(datadir.Remote)
	if err := p.before.Inherit(dir, head, p.made.identity); err != nil || p.req.UID == os.Geteuid() {
		return err
	}
	return errors.Join(os.Lchown(dir, p.req.UID, p.req.GID), os.Lchown(filepath.Join(dir, remote.ClaimFile), p.req.UID, p.req.GID))
}

// noteDamage says what a repaired store still lacks.
func (p *Plan) noteDamage(ctx context.Context, store snapshot.Store, damage *sqlitestore.DamageError) error {
	var lost, earlier []string
	for _, room := range slices.Concat(damage.Lost, damage.Rewound) {
		loaded, err := store.Load(ctx, []wire.RoomID{room})
		switch {
		case err != nil:
			return err
		case loaded[0].Err != nil:
			lost = append(lost, string(room))
		default:
			earlier = append(earlier, string(room))
		}
	}
	if p.noBackups == nil {
		p.notes.Addf("The store was damaged, so what was played after the backup may be lost.")
	}
	for _, list := range []struct {
		text  string
		names []string
	}{
		{"These rooms are lost, and refuse their players until you restore or close them: %s", lost},
		{"These rooms were damaged, and may lack what was confirmed after the backup: %s", earlier},
		{"These tables may lack their latest rows: %s", slices.DeleteFunc(damage.Tables, func(name string) bool { return name == "lease" })},
	} {
		if len(list.names) > 0 {
			p.notes.Addf(list.text, display.Printable(strings.Join(list.names, ", ")))
		}
	}
	return nil
}
