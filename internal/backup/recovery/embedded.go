package recovery

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"

	"github.com/limpet-games/limpet/internal/backup"
	"github.com/limpet-games/limpet/internal/backup/refill"
	"github.com/limpet-games/limpet/internal/storedump"
	"github.com/limpet-games/limpet/internal/supervisor/datadir"
	"github.com/limpet-games/limpet/internal/sys/display"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
	"github.com/limpet-games/limpet/wire"
)

// keepsStore reports whether the embedded store stays, and only gets back what it has lost.
func (p *Plan) keepsStore() bool {
	isOwn := p.req.RoomsOnly || p.noBackups != nil || p.replacesOwnData()
	return isOwn && !p.isChosen() && backup.HasStore(p.req.Store)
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

// repairStore keeps all that is readable of the embedded store, and takes the rest from the backup, if there is one.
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
	target := sqliteTarget{store, mirror}
	switch awaited, err := refill.IsAwaited(ctx, target); {
	case err != nil:
		return replaced, err
	case damage == nil && p.noBackups != nil:
		return "", p.noBackups
	case damage == nil && !awaited:
		return "", fmt.Errorf("the store in %s: %w", p.req.Store, errNothingLost)
	case p.noBackups != nil:
		p.notes.Addf("The store was damaged. It now has all that was readable, but there is no backup for the rest.")
		return replaced, p.noteDamage(ctx, store, damage)
	}
	if err := p.keepLasting(ctx, backup.LastingIn(ctx, p.req.Store, &p.notes), later); err != nil {
		return replaced, err
	}
	err = sqlitestore.Export(ctx, p.staging.Path(datadir.Store), func(rooms storedump.Source) error {
		_, err := p.refill(ctx, target, rooms, "the repaired store")
		return err
	})
	if err != nil || damage == nil {
		return replaced, err
	}
	return replaced, p.noteDamage(ctx, store, damage)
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
	for _, list := range []struct {
		text  string
		names []string
	}{
		{"These rooms are lost, and refuse their players until you restore or close them: %s", lost},
		{"These rooms have an earlier state: %s", earlier},
		{"These tables may lack their latest rows: %s", damage.Tables},
	} {
		if len(list.names) > 0 {
			p.notes.Addf(list.text, display.Printable(strings.Join(list.names, ", ")))
		}
	}
	return nil
}

// refill adds to a store what it lacks, and notes the result first.
func (p *Plan) refill(ctx context.Context, store refill.Store, rooms storedump.Source, name string) (refill.Result, error) {
	result, err := refill.Run(ctx, store, rooms, func(done refill.Result) { p.req.progress(done.Restored + done.Kept) })
	if err != nil {
		return result, err
	}
	note := fmt.Sprintf("%s came back from the backup into %s.", english.Plural(result.Restored, "room", ""), name)
	if result.Kept > 0 {
		note += fmt.Sprintf(" It has kept its later state of %d more. What passed between those and the restored ones since "+
			"the backup may be lost or doubled.", result.Kept)
	}
	p.notes = slices.Insert(p.notes, 0, note)
	return result, nil
}
