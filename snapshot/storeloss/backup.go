package storeloss

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/snapshot"
)

// Store is a store without its checkpoint keys.
type Store interface {
	snapshot.Tables
	Beat(ctx context.Context, process string, n uint64) (snapshot.Beat, error)
	List(ctx context.Context, cursor string, most int) ([]snapshot.Entry, string, error)
}

// Identified is a store like Redis: it can fail over, or lose a part of its data with its ID, and an import can fill it.
type Identified interface {
	// Identify returns the store's [snapshot.Beat.Mark], and the ID of the store with which it was last filled, if any. It
	// changes nothing.
	Identify(context.Context) (mark, imported string, err error)
}

// Backup describes the newest backup in a server's bucket. It is zero if there is none.
type Backup struct {
	Place string
	Time  time.Time
	Stamp Stamp // 0 before release 0.15.0
	// Count is the number of all backups in the place, the first of which is of Oldest. Both may be unknown.
	Count  int
	Oldest time.Time
	// Own is set if this server has made it, or one from which this was restored or copied.
	Own bool
	// Store and Import are as [Identified] has returned them, with the mark as an [ID]. Store is 0 unless the backup is of Redis.
	Store  uint32
	Import string
}

// Compare returns an open record if the store is behind a backup, and otherwise zero. An empty store is behind any backup, and
// one with rooms only behind its own. It also returns the store's stamp.
func Compare(ctx context.Context, store Store, b Backup) (found Record, has Stamp, err error) {
	if has, err = ReadStamp(ctx, store); err != nil || b.Time.IsZero() {
		return found, has, err
	}
	beat, err := store.Beat(ctx, "loss", 0)
	if err != nil {
		return found, has, err
	}
	id := ID(beat.Mark)
	loss, err := Read(ctx, store)
	if err != nil {
		return found, has, err
	}
	isDecided := loss.Store == id && loss.Settled
	isOwn, isOther := b.Own || b.Store == id, b.Store != 0 && b.Store != id
	if s, ok := store.(Identified); ok && isOther {
		_, imported, err := s.Identify(ctx)
		if err != nil {
			return found, has, err
		}
		isDecided = isDecided || imported != "" && imported != b.Import
	}
	found = Record{Store: id, Since: beat.Time, Lacks: b.Stamp.Time(),
		Cause: fmt.Sprintf("the store is behind the backup of %s in %s", b.Time.UTC().Format(time.RFC3339), b.Place)}
	switch {
	case isOwn && has < b.Stamp:
		found.Older = has != 0 || !isOther
	case isDecided:
		return Record{}, has, nil
	case isOwn && isOther: // a shard was emptied, or the backup has no stamp
	case isOwn, has != 0:
		return Record{}, has, nil
	default:
		if hasRooms, err := HasRooms(ctx, store); hasRooms || err != nil {
			return Record{}, has, err
		}
	}
	if isOther && !found.Older {
		found.Was = b.Store
	}
	return found, has, nil
}

// HasRooms reports whether a store has any room, open or closed.
func HasRooms(ctx context.Context, store Store) (bool, error) {
	for cursor := ""; ; {
		page, next, err := store.List(ctx, cursor, 100)
		if len(page) > 0 || next == "" || err != nil {
			return len(page) > 0, err
		}
		cursor = next
	}
}

// repairTime is how long running hosts may take to repeat the writes that a failover has lost, and the stamp with them.
const repairTime = 3 * time.Second

// ErrAwaitsRestore means that a store is known to lack confirmed writes.
var ErrAwaitsRestore = errors.New("the store lacks confirmed writes")

// Check is like [Compare], but opens the record. It returns ErrAwaitsRestore if any room waits, for whatever reason.
func Check(ctx context.Context, store Store, b Backup) (has Stamp, err error) {
	found, has, err := Compare(ctx, store, b)
	if _, canFailOver := store.(Identified); err == nil && found.Older && canFailOver {
		if !retry.Sleep(ctx, repairTime) {
			return has, context.Cause(ctx)
		}
		found, has, err = Compare(ctx, store, b)
	}
	if err != nil {
		return has, err
	}
	beat, err := store.Beat(ctx, "loss", 0)
	if err != nil {
		return has, err
	}
	loss, err := Update(ctx, store, func(l *Loss) error {
		if found.Store != ID(beat.Mark) {
			return nil
		}
		if l.Settled { // whoever settles a loss raises the stamp first, so this is another
			if again, _, err := Compare(ctx, store, b); again.Store == 0 || err != nil {
				return err
			}
			l.Record = Record{}
		}
		l.Record = l.With(found)
		return nil
	})
	if err == nil && loss.Awaits(ID(beat.Mark)) {
		err = ErrAwaitsRestore
	}
	return has, err
}
