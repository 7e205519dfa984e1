package host

import (
	"context"
	"fmt"
	"os"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/program/roomd"
	"github.com/limpet-games/limpet/rooms/internal/engine/lossguard"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
	"github.com/limpet-games/limpet/snapshot/storeloss"
)

// newestBackup returns engine.Config.NewestBackup: that of the host's own bucket, or of the serve above it.
func (s *settings) newestBackup(store snapshot.Store) func(context.Context) (storeloss.Backup, error) {
	cfg := s.backups.BackupConfig
	cfg.Store = store
	if !s.backups.isOn() {
		cfg.To, cfg.ServeDir = "", os.Getenv(flags.ServeDataVariable)
	}
	if roomd.NewestBackup == nil || cfg.To == "" && cfg.ServeDir == "" {
		return nil
	}
	return func(ctx context.Context) (storeloss.Backup, error) { return roomd.NewestBackup(ctx, cfg) }
}

// losses joins what the engine knows of lost writes with the rooms that the embedded store holds back itself.
type losses struct {
	guard  *lossguard.Guard
	local  *sqlitestore.Store // nil with Redis
	newest func(context.Context) (storeloss.Backup, error)

	behind atomic.Pointer[error] // the last result of checkLocal
}

// run follows the rooms that are behind in the embedded store, until ctx is done.
func (l *losses) run(ctx context.Context) error {
	for l.local != nil && retry.Sleep(ctx, time.Second) {
		_ = l.checkLocal(ctx) // others report an outage of the store
	}
	<-ctx.Done()
	return nil
}

func (l *losses) checkLocal(ctx context.Context) error {
	rooms, cause, err := l.local.Behind(ctx)
	if err != nil {
		return err
	}
	if cause != nil {
		cause = fmt.Errorf("%w; %s", cause, storeloss.Name(rooms))
	}
	l.behind.Store(&cause)
	return nil
}

// waiting says which rooms wait for a restore.
func (l *losses) waiting() (all []string) {
	if err := l.guard.Check(); err != nil {
		all = append(all, err.Error())
	}
	if behind := l.behind.Load(); behind != nil && *behind != nil {
		all = append(all, (*behind).Error())
	}
	return all
}

// read is like waiting, but asks the store first.
func (l *losses) read(ctx context.Context) ([]string, error) {
	err := l.guard.Read(ctx)
	if err == nil && l.local != nil {
		err = l.checkLocal(ctx)
	}
	return l.waiting(), err
}

// bucketTimeout leaves an operator's command the time to answer without the bucket.
const bucketTimeout = 3 * time.Second

// Loss implements api.Host.
func (l *losses) Loss(ctx context.Context) (d api.Loss, err error) {
	if d.Waiting, err = l.read(ctx); err != nil || len(d.Waiting) == 0 || l.newest == nil {
		return d, err
	}
	ctx, cancel := context.WithTimeout(ctx, bucketTimeout)
	defer cancel()
	switch b, err := l.newest(ctx); {
	case err != nil:
		d.BackupsError = err.Error()
	case b.Count > 0:
		d.Backups = &api.BackupsKept{In: b.Place, Count: b.Count, Oldest: b.Oldest, Newest: b.Time}
	}
	return d, nil
}

// AcceptLoss implements api.Host.
func (l *losses) AcceptLoss(ctx context.Context) (a api.LossAccepted, err error) {
	waiting, err := l.read(ctx)
	if err != nil || len(waiting) == 0 {
		return a, err
	}
	if err := l.guard.Accept(ctx); err != nil {
		return a, err
	}
	if l.local != nil {
		if _, err := l.local.AcceptLoss(ctx); err != nil {
			return a, err
		}
	}
	_, _ = l.read(ctx) // so that ps is up to date; the next check follows within a second
	return api.LossAccepted{Accepted: true}, nil
}
