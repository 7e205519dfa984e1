package offsite

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
	"github.com/limpet-games/limpet/snapshot/storeloss"
)

// errBehind is the failure of a backup whose store lacks confirmed writes.
var errBehind = fmt.Errorf("%w, so it is not backed up until it is restored, or the loss is accepted", storeloss.ErrAwaitsRestore)

// guard implements [remote.Guard] for Redis, or else for the SQLite store in a directory.
type guard struct {
	redis Redis
	dir   string
	log   zerolog.Logger
}

// use opens a SQLite store only for the call, because a restore needs it to itself.
func (g guard) use(ctx context.Context, open func(context.Context, string, sqlitestore.Config) (*sqlitestore.Store, error),
	f func(storeloss.Store) error) error {
	if g.redis != nil {
		return f(g.redis)
	}
	store, err := open(ctx, g.dir, sqlitestore.Config{})
	if err != nil {
		return err
	}
	return errors.Join(f(store), store.Shut())
}

func (g guard) Check(ctx context.Context, newest storeloss.Backup) (has storeloss.Stamp, err error) {
	err = g.use(ctx, sqlitestore.Open, func(store storeloss.Store) error {
		has, err = storeloss.Check(ctx, store, newest)
		return err
	})
	if errors.Is(err, storeloss.ErrAwaitsRestore) {
		err = errBehind
	}
	return has, err
}

// heartbeatFollows exceeds the time between two heartbeats of a host.
const heartbeatFollows = 600 * time.Millisecond

// Stamp leaves the earlier stamp if the store takes no write, because a backup matters most then.
func (g guard) Stamp(ctx context.Context, checked storeloss.Stamp) (has storeloss.Stamp, err error) {
	has = checked
	err = g.use(ctx, sqlitestore.Open, func(store storeloss.Store) error {
		beat, err := checkNoLoss(ctx, store)
		if err != nil {
			return err
		}
		next := max(checked+1, storeloss.StampOf(beat.Time))
		err = storeloss.RaiseStamp(ctx, store, checked, next)
		// Hosts repeat the stamp after a rollback. Unless Redis names its server, they notice only one that loses a heartbeat.
		if err == nil && beat.Server == "" && retry.Sleep(ctx, heartbeatFollows) {
			err = storeloss.RaiseStamp(ctx, store, checked, next)
		}
		switch {
		case err == nil:
			has = next
		case errors.Is(err, storeloss.ErrWentBack), ctx.Err() != nil:
			return err
		default:
			g.log.Warn().Err(err).Msg("the backup has the stamp of the one before, so a store that returns to that one looks whole")
		}
		return nil
	})
	return has, err
}

// checkNoLoss returns errBehind if a room of the store waits for a restore.
func checkNoLoss(ctx context.Context, store storeloss.Store) (snapshot.Beat, error) {
	beat, err := store.Beat(ctx, "backup", 0)
	if err != nil {
		return beat, err
	}
	loss, err := storeloss.Read(ctx, store)
	if err == nil && loss.Awaits(storeloss.ID(beat.Mark)) {
		err = errBehind
	}
	return beat, err
}

// CheckNoLoss returns an error if rooms of the SQLite store in dir wait for a restore, which those of a copy would not. It leaves
// a store that cannot be read to whoever copies it.
func CheckNoLoss(ctx context.Context, dir string) error {
	err := guard{dir: dir}.use(ctx, sqlitestore.OpenReadOnly, func(store storeloss.Store) error {
		_, err := checkNoLoss(ctx, store)
		return err
	})
	if errors.Is(err, errBehind) {
		return fmt.Errorf("%w: first run limpet restore, or limpet accept-loss", storeloss.ErrAwaitsRestore)
	}
	return nil
}

// readingGuard is the guard of [Export], which writes nothing to the store. Every backup in its directory counts as the store's own.
type readingGuard struct {
	guard
	to Destination
}

func (g readingGuard) Check(ctx context.Context, newest storeloss.Backup) (has storeloss.Stamp, err error) {
	newest.Own = true
	err = g.use(ctx, sqlitestore.OpenReadOnly, func(store storeloss.Store) (err error) {
		var found storeloss.Record
		if found, has, err = storeloss.Compare(ctx, store, newest); err == nil && found.Store != 0 {
			return fmt.Errorf("the store has lost data or was replaced since the last backup in %s: if it is right, name a new directory", g.to)
		}
		if err == nil {
			_, err = checkNoLoss(ctx, store)
		}
		return err
	})
	return has, err
}

func (readingGuard) Stamp(_ context.Context, checked storeloss.Stamp) (storeloss.Stamp, error) {
	return checked, nil
}

// NewestOf describes the newest backup of the server with a data directory, where it makes them now.
func NewestOf(ctx context.Context, dir datadir.Dir) (storeloss.Backup, error) {
	r, err := RepositoryOf(dir)
	if err != nil || r.Bucket == nil {
		return storeloss.Backup{}, err
	}
	return r.Newest(ctx, remote.LineageOf(dir))
}

// NewestOfCluster is like NewestOf for hosts, whose identity is in their store. If that has stamps but no identity, it has lost the
// shard with its tables, or was filled from the store of a server.
func NewestOfCluster(ctx context.Context, r remote.Repository, store storeloss.Store) (storeloss.Backup, error) {
	state, err := store.Table(ctx, StateTable, 0)
	if err != nil {
		return storeloss.Backup{}, err
	}
	identity := string(state.Rows[IdentityRow])
	newest, err := r.Newest(ctx, remote.LineageIn(identity))
	if err != nil || identity != "" || newest.Store == 0 {
		return newest, err
	}
	stamp, err := storeloss.ReadStamp(ctx, store)
	newest.Own = stamp != 0
	return newest, err
}
