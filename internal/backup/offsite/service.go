package offsite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/backup"
	"github.com/limpet-games/limpet/internal/backup/bucket"
	"github.com/limpet-games/limpet/internal/backup/mirror"
	"github.com/limpet-games/limpet/internal/backup/remote"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/storedump"
	"github.com/limpet-games/limpet/internal/supervisor/datadir"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
)

// BuildFile is the executable in a remote backup, beside the secrets, the certificates and the settings.
const BuildFile = "build"

// Config configures a Service.
type Config struct {
	Dir         datadir.Dir
	To          Destination
	Every, Keep time.Duration // of the scheduled backups
	Log         zerolog.Logger
	// Settings returns the files of [datadir.RestoredSettings].
	Settings func() ([]remote.File, error)
	// Build returns the ID and the executable of the current build.
	Build func() (id, path string)
	// Redis is nil if the rooms are in the embedded store.
	Redis Redis

	// These are optional, and for the hosts of a cluster. See [remote.Config].
	Server   string
	Announce func(context.Context, remote.Standing) error
	Bucket   bucket.Bucket // To, if it is open already
}

// Service makes the remote backups of a server.
type Service struct {
	cfg      Config
	uploader *remote.Uploader
	mirror   *mirror.Mirror // nil with the embedded store
	lasting  redisLasting
}

// New records the destination in the data directory, and generates the key if there is none.
func New(cfg Config) (*Service, error) {
	dir := cfg.Dir
	if err := cfg.To.Prepare(dir); err != nil {
		return nil, err
	}
	repository, err := RepositoryOf(dir)
	if err != nil {
		return nil, err
	}
	repository.Bucket = cmp.Or(cfg.Bucket, repository.Bucket)
	s := &Service{cfg: cfg, lasting: redisLasting{store: cfg.Redis}}
	uploads := remote.Config{
		Repository: repository, Dir: dir.Path(datadir.Remote), Store: dir.Path(datadir.Store), Every: Interval(cfg.Every), Keep: cfg.Keep,
		Log: cfg.Log, Server: cmp.Or(cfg.Server, ServerName(dir)), Files: s.files, Announce: cfg.Announce,
	}
	if cfg.Redis != nil {
		s.mirror = mirror.New(mirror.Config{
			From: cfg.Redis, Dir: dir.Path(mirrorDir), Omit: storedump.Part{Kind: storedump.TablePart, Name: StateTable}, Log: cfg.Log,
		})
		uploads.Store, uploads.Redis, uploads.Refresh = dir.Path(mirrorDir), cfg.Redis, s.mirror.Refresh
		if cfg.Announce == nil {
			uploads.Announce = func(ctx context.Context, _ remote.Standing) error { return recordIdentity(ctx, cfg.Redis, dir) }
		}
	}
	s.uploader = remote.NewUploader(uploads)
	return s, nil
}

// Interval returns the time between remote backups for a value of --backup-every.
func Interval(every time.Duration) time.Duration {
	if every == 0 {
		return remote.Interval
	}
	return min(remote.Interval, max(every, time.Second))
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
	<-ctx.Done()
	select {
	case <-done:
	case <-time.After(remote.StopTimeout + time.Second): // a call to a network file system cannot be canceled
		s.cfg.Log.Error().Msg("the last remote backup has not finished")
	}
}

// Status describes the backups. It is safe for concurrent use.
func (s *Service) Status() api.RemoteBackups {
	status := s.uploader.Status()
	status.KeyUnsaved = KeyUnsaved(s.cfg.Dir)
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
	err = backup.EachSecret(os.DirFS(string(s.cfg.Dir)), func(name string) error {
		data, err := os.ReadFile(s.cfg.Dir.Path(name))
		if err == nil && name != datadir.BackupURL { // a restore is given its own
			files = append(files, remote.FileOf(name, data))
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	id, executable := s.cfg.Build()
	write := func(w io.Writer) error { return sendFile(w, executable) }
	files = append(files, remote.File{Name: BuildFile, Version: id, Write: write, Background: true})
	if s.cfg.Redis == nil {
		return files, nil
	}
	lasting, err := s.lasting.files(ctx)
	if err != nil {
		return nil, fmt.Errorf("copy from Redis: %w", err)
	}
	return append(files, lasting...), nil
}

func sendFile(w io.Writer, path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	_, err = io.Copy(w, file)
	return errors.Join(err, file.Close())
}

// End removes what a Service has set up in an earlier run, except for the key and the claim.
func End(ctx context.Context, dir datadir.Dir) error {
	if err := sqlitestore.RemoveChangeLog(ctx, dir.Path(datadir.Store)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return errors.Join(os.RemoveAll(dir.Path(mirrorDir)), os.Remove(dir.Path(datadir.BackupURL)))
}
