package serve

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/backup/offsite"
	"github.com/limpet-games/limpet/snapshot/redisstore"
)

// newBackups returns the maker of the server's backups, or nil if they are off.
func (srv *server) newBackups() (*offsite.Service, error) {
	s, bs := srv.settings, srv.builds
	if err := offsite.EnsureIdentity(bs.dir); err != nil { // it must start on a full disk
		srv.log.Warn().Err(err).Msg("cannot record the server's identity, by which a restore recognizes its backups")
	}
	if s.inherited {
		if err := s.rememberOutward(bs.dir); err != nil {
			return nil, err
		}
	}
	if s.backupTo == "" && bs.dir.Has(datadir.BackupURL) {
		srv.log.Warn().Err(os.Remove(bs.dir.Path(datadir.BackupURL))).Msg("this server had remote backups, but now runs without --backup-to")
	}
	if s.backupTo == "" && s.backups.Every == 0 {
		return nil, nil
	}
	cfg := offsite.Config{
		Schedule: s.backups, Dir: bs.dir, To: s.backupTo, Log: srv.log, Disk: diskSpace,
		Settings: s.forBackups(srv.app.name, bs.dir),
		Build: func() (id, path string) {
			id, path = srv.currentExecutable()
			return id, bs.dir.Path(path)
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
		return nil, fmt.Errorf("set up the backups: %w", err)
	}
	return made, nil
}

// currentExecutable returns the build of the last reload, with its path in the data directory. It is safe for concurrent use.
func (srv *server) currentExecutable() (id, path string) {
	id = srv.builds.linked(currentLink)
	return id, filepath.Join(buildsDir, id, binDir, srv.builds.name)
}

// runBackups makes backups until ctx is done, which is after the hosts have saved their rooms.
func (srv *server) runBackups(ctx context.Context) error {
	select {
	case <-srv.started:
	case <-ctx.Done():
		return nil
	}
	if srv.backups == nil {
		if err := offsite.End(ctx, srv.builds.dir); err != nil {
			srv.log.Warn().Err(err).Msg("backups are off, but the store may go on listing its changes for them")
		}
		<-ctx.Done()
		return nil
	}
	if srv.backups.Status().KeyUnsaved {
		srv.log.Warn().Msg(saveKeyAdvice(srv.app.name))
	}
	srv.backups.Run(ctx)
	return nil
}

func saveKeyAdvice(game string) string {
	return "the key of the remote backups exists only on this machine: run " + game + " backup --print-key, and keep it elsewhere"
}

// backupStatus describes the backups. It is safe for concurrent use.
func (srv *server) backupStatus() api.Backups {
	status := api.Backups{Doubts: srv.settings.doubts, TestCopy: srv.settings.testCopy}
	if srv.backups != nil {
		status.Remote = new(srv.backups.Status())
		status.Remote.Check = new(srv.checks.Status())
	}
	return status
}

// setup answers a datadir.SetupRequest, for limpet backup.
func (srv *server) setup() (datadir.Setup, error) {
	s := srv.settings
	setup := datadir.Setup{
		Settings: map[string][]byte{},
		Redis:    s.redis, RedisCA: s.hostSetting("redis-ca"), RedisCert: s.hostSetting("redis-cert"), RedisKey: s.hostSetting("redis-key"),
	}
	setup.BuildID, setup.Build = srv.currentExecutable()
	files, err := s.forBackups(srv.app.name, srv.builds.dir)()
	for _, f := range files {
		var data bytes.Buffer
		err = errors.Join(err, f.Write(&data))
		setup.Settings[f.Name] = data.Bytes()
	}
	return setup, err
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
