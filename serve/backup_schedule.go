package serve

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/backup"
	"github.com/limpet-games/limpet/internal/backup/offsite"
	"github.com/limpet-games/limpet/internal/backup/schedule"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/supervisor/datadir"
	"github.com/limpet-games/limpet/snapshot/redisstore"
)

// newBackups returns the scheduler of the server's backups.
func (srv *server) newBackups() *schedule.Scheduler {
	dir := srv.builds.dir
	return schedule.New(schedule.Config{
		Settings: srv.settings.backups, Dir: dir, Redis: srv.state.Redis, Log: srv.log, Disk: diskSpace,
		Write: func(ctx context.Context, file string) error {
			_, err := srv.runInBackground(ctx, "backup", "--data", string(dir), file)
			if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == backup.ExitDamaged {
				return fmt.Errorf("%w: %s", schedule.ErrIncomplete, strings.Join(strings.Fields(err.Error()), " "))
			}
			return err
		},
	})
}

// newOffsite returns the maker of the server's remote backups, or nil if it has none.
func (srv *server) newOffsite() (*offsite.Service, error) {
	s, bs := srv.settings, srv.builds
	if err := offsite.EnsureIdentity(bs.dir); err != nil { // it must start on a full disk
		srv.log.Warn().Err(err).Msg("cannot record the server's identity, by which a restore recognizes its backups")
	}
	if s.inherited {
		if err := s.rememberOutward(bs.dir); err != nil {
			return nil, err
		}
	}
	if s.backupTo == "" {
		return nil, nil
	}
	cfg := offsite.Config{
		Dir: bs.dir, To: s.backupTo, Every: s.backups.Every, Keep: s.backups.Keep, Log: srv.log,
		Settings: newSettingsSaver(s, srv.app.name, bs.dir).files,
		Build: func() (id, path string) {
			id = bs.linked(currentLink)
			return id, bs.dir.Path(buildsDir, id, binDir, bs.name)
		},
	}
	if s.redis != "" {
		redisstore.LogClient(zerolog.Nop()) // its errors are returned too
		store, err := s.openRedis()         // its connections end with the process
		if err != nil {
			return nil, err
		}
		cfg.Redis = store
	}
	made, err := offsite.New(cfg)
	if err != nil {
		return nil, fmt.Errorf("--backup-to: %w", err)
	}
	return made, nil
}

// runOffsite makes remote backups until ctx is done, which is after the hosts have saved their rooms.
func (srv *server) runOffsite(ctx context.Context) error {
	select {
	case <-srv.started:
	case <-ctx.Done():
		return nil
	}
	switch dir := srv.builds.dir; {
	case srv.offsite != nil:
		if offsite.KeyUnsaved(dir) {
			srv.log.Warn().Msg(saveKeyAdvice(srv.app.name))
		}
		srv.offsite.Run(ctx)
	case dir.Has(datadir.BackupURL):
		err := offsite.End(ctx, dir)
		srv.log.Warn().Err(err).Msg("this server had remote backups, but now runs without --backup-to")
	}
	<-ctx.Done()
	return nil
}

// backupStatus describes the scheduled and the remote backups. It is safe for concurrent use.
func (srv *server) backupStatus() api.Backups {
	status := srv.backups.Status()
	status.Doubts, status.TestCopy = srv.settings.doubts, srv.settings.testCopy
	if srv.offsite != nil {
		status.Remote = new(srv.offsite.Status())
		status.Remote.Check = new(srv.checks.Status())
	}
	return status
}

// readBackupTimeout is below the write timeout of the operations listener.
const readBackupTimeout = 100 * time.Second

// stateInBackup answers a datadir.StateRequest, for the console.
func (srv *server) stateInBackup(ctx context.Context, request string) datadir.StateResponse {
	if !srv.readingBackup.TryLock() { // each needs space for two copies of the store
		return datadir.StateResponse{Error: "another backup is being read: try again"}
	}
	defer srv.readingBackup.Unlock()
	ctx, cancel := context.WithTimeout(ctx, readBackupTimeout)
	defer cancel()
	age, room, _ := strings.Cut(strings.TrimSpace(request), " ")
	out, err := srv.runInBackground(ctx, "data", "export", "--data", string(srv.builds.dir), "--from", age, "--", room)
	if ctx.Err() != nil {
		err = fmt.Errorf("reading the backup takes too long: on the server, run %s data restore %s --from %s", srv.builds.name, room, age)
	}
	var r datadir.StateResponse
	if err == nil {
		err = json.Unmarshal(out, &r.Export)
	}
	if err != nil {
		r.Error = err.Error()
	}
	return r
}
