package offsite

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/backup"
	"github.com/limpet-games/limpet/internal/ops/backup/bucket"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
)

// BuildFile is the executable in a backup, beside the secrets, the certificates and the settings.
const BuildFile = "build"

// Config configures a Service.
type Config struct {
	Schedule
	Dir datadir.Dir
	To  Destination // "" for the default directory
	Log zerolog.Logger
	// Settings returns the files of [datadir.RestoredSettings].
	Settings func() ([]remote.File, error)
	// Build returns the ID and the executable of the current build.
	Build func() (id, path string)
	// Redis is nil if the rooms are in the embedded store.
	Redis Redis
	// Disk returns the size and the free space of the file system with a directory. The default directory and WithSpace need it.
	Disk func(dir string) (size, free int64, err error)

	// These are optional, and for the hosts of a cluster. See [remote.Config].
	Server   string
	Announce func(context.Context, remote.Standing) error
	Bucket   bucket.Bucket // To, if it is open already
}

// Service makes the backups of a server.
type Service struct {
	cfg      Config
	store    string // the directory of the embedded store, or of the mirror
	uploader *remote.Uploader
	mirror   *redisCopy // nil with the embedded store
	lasting  redisLasting
}

// New records the destination in the data directory, and generates the key if there is none.
func New(cfg Config) (*Service, error) {
	dir := cfg.Dir
	s := &Service{cfg: cfg, store: dir.Path(datadir.Store), lasting: redisLasting{store: cfg.Redis}}
	uploads := remote.Config{
		Dir: dir.Path(datadir.Remote), Every: Interval(cfg.Every), Keep: cfg.Keep,
		Log: cfg.Log, Server: cmp.Or(cfg.Server, ServerName(dir)), Files: s.files, Announce: cfg.Announce,
		Guard: guard{cfg.Redis, s.store, cfg.Log}, Lineage: remote.LineageOf(dir),
	}
	use := s.useDestination
	if cfg.To == "" {
		use = s.useDefault
	}
	if err := use(&uploads); err != nil {
		return nil, err
	}
	if cfg.Redis == nil {
		if err := os.RemoveAll(dir.Path(mirrorDir)); err != nil { // of a server that has left Redis; it would keep deleted users
			return nil, err
		}
	} else {
		s.store = dir.Path(mirrorDir)
		s.mirror = newRedisCopy(cfg.Redis, s.store, cfg.Log)
		uploads.Redis, uploads.Refresh = cfg.Redis, s.mirror.refresh
		if cfg.Announce == nil {
			uploads.Announce = func(ctx context.Context, _ remote.Standing) error { return recordIdentity(ctx, cfg.Redis, dir) }
		}
	}
	uploads.Store = s.store
	s.uploader = remote.NewUploader(uploads)
	return s, nil
}

// useDestination directs the uploads to --backup-to.
func (s *Service) useDestination(uploads *remote.Config) (err error) {
	if err := s.cfg.To.Prepare(s.cfg.Dir); err != nil {
		return err
	}
	uploads.Repository, err = RepositoryOf(s.cfg.Dir)
	uploads.Bucket = cmp.Or(s.cfg.Bucket, uploads.Bucket)
	return err
}

// Run makes backups until ctx is done, and then a last one.
func (s *Service) Run(ctx context.Context) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		s.uploader.Run(ctx)
		if s.mirror != nil {
			s.mirror.Close()
		}
	}()
	for retry.Sleep(ctx, min(sweepInterval, s.cfg.Keep)) {
		if err := s.sweep(ctx); err != nil {
			s.cfg.Log.Error().Err(err).Msg("cannot remove expired backups from the data directory")
		}
	}
	select {
	case <-done:
	case <-time.After(remote.StopTimeout + time.Second): // a call to a network file system cannot be canceled
		s.cfg.Log.Error().Msg("the last backup has not finished")
	}
}

// Status describes the backups. It is safe for concurrent use.
func (s *Service) Status() api.RemoteBackups {
	status := s.uploader.Status()
	status.Local = s.cfg.To == ""
	status.KeyUnsaved = !status.Local && KeyUnsaved(s.cfg.Dir)
	return status
}

// Key returns the key with which the service encrypts. It has read that at its start.
func (s *Service) Key() remote.Key { return s.uploader.Key() }

// Replace is [remote.Uploader.Replace].
func (s *Service) Replace(object string) { s.uploader.Replace(object) }

func (s *Service) files(ctx context.Context) ([]remote.File, error) {
	files, err := s.cfg.Settings()
	if err != nil {
		return nil, err
	}
	secrets, err := secretsIn(os.DirFS(string(s.cfg.Dir)))
	if err != nil {
		return nil, err
	}
	lasting, err := s.lasting.files(ctx)
	id, executable := s.cfg.Build()
	build := buildFile(id, func() (*os.File, error) { return os.Open(executable) })
	build.Background = true
	return slices.Concat(files, secrets, lasting, []remote.File{build}), err
}

// secretsIn returns the secrets and certificates of a data directory. It omits the destination, because a restore is given its own.
func secretsIn(dir fs.FS) (files []remote.File, err error) {
	err = backup.EachSecret(dir, func(name string) error {
		data, err := fs.ReadFile(dir, name)
		if err == nil && name != datadir.BackupURL {
			files = append(files, remote.FileOf(name, data))
		}
		return err
	})
	return files, err
}

func buildFile(id string, open func() (*os.File, error)) remote.File {
	return remote.File{Name: BuildFile, Version: id, Write: func(w io.Writer) error {
		file, err := open()
		if err != nil {
			return err
		}
		_, err = io.Copy(w, file)
		return errors.Join(err, file.Close())
	}}
}

// End removes what a Service has set up in an earlier run, except for the backups, the key and the claim.
func End(ctx context.Context, dir datadir.Dir) error {
	if err := sqlitestore.RemoveChangeLog(ctx, dir.Path(datadir.Store)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return os.RemoveAll(dir.Path(mirrorDir))
}
