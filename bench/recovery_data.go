//go:build linux

package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/rs/zerolog"
	"golang.org/x/sync/errgroup"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/backup/bucket/s3"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
)

// prepareAll creates the servers' data directories, as after days of operation.
func (g *recoveryRun) prepareAll(ctx context.Context, setups []recoverySetup) error {
	g.progress.line("copying the stores, and making their first backups")
	defer syscall.Sync() // or the first server's syncs would wait for these writes
	var group errgroup.Group
	for _, setup := range setups {
		group.Go(func() error { return g.prepare(ctx, setup) })
	}
	return group.Wait()
}

func (g *recoveryRun) prepare(ctx context.Context, setup recoverySetup) error {
	model, data := filepath.Join(g.dir, fmt.Sprint(g.rooms), "data", datadir.Store), datadir.Dir(filepath.Join(g.dirOf(setup.name), "data"))
	secrets := os.DirFS(filepath.Join(model, "..", datadir.Secrets))
	err := errors.Join(os.CopyFS(data.Path(datadir.Store), os.DirFS(model)), os.CopyFS(data.Path(datadir.Secrets), secrets),
		os.Chmod(data.Path(datadir.ClusterKey), 0o600), os.Chmod(data.Path(datadir.OpsTokens), 0o600))
	if err == nil && setup.factor > 1 {
		err = multiplyProfiles(ctx, data, setup.factor)
	}
	if err != nil || !setup.remote {
		return err
	}
	return g.backUpOffline(ctx, data, setup.name)
}

// multiplyProfiles copies the stored profiles under other names, which is much faster than saving them.
func multiplyProfiles(ctx context.Context, data datadir.Dir, factor int) error {
	db, err := sql.Open("sqlite", data.Path(datadir.Store, sqlitestore.FileName))
	if err != nil {
		return err
	}
	const columns = "incarnation, epoch, nonce, created, holder, seq, closed, data"
	script := "PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF;"
	for i := 1; i < factor; i++ {
		script += fmt.Sprintf("INSERT INTO room (name, %[1]s) SELECT replace(name, '/', '/%d'), %[1]s FROM room WHERE name GLOB 'profile/player*';", columns, i)
	}
	_, err = db.ExecContext(ctx, script+"PRAGMA journal_mode = WAL")
	return errors.Join(err, db.Close())
}

// backUpOffline uploads the full copy with which a server's backups begin, without the pauses that a server makes.
func (g *recoveryRun) backUpOffline(ctx context.Context, data datadir.Dir, path string) error {
	cfg, err := s3.Parse(g.storage.URL(path), os.Getenv)
	if err != nil {
		return err
	}
	b, err := s3.New(cfg)
	err = errors.Join(err, os.RemoveAll(filepath.Join(g.storage.Files, path)), os.Mkdir(data.Path("remote"), 0o700),
		os.WriteFile(data.Path(datadir.Secrets, "backup.key"), []byte(g.key.Text()), 0o600))
	if err != nil {
		return err
	}
	uploader := remote.NewUploader(remote.Config{
		Repository: remote.Repository{Bucket: b, Key: g.key}, Dir: data.Path("remote"), Store: data.Path(datadir.Store),
		Every: remote.Interval, Keep: 24 * time.Hour, Log: zerolog.Nop(), Pause: func() {},
		Files: func(context.Context) ([]remote.File, error) { return nil, nil },
	})
	defer uploader.Close()
	_, err = uploader.BackUp(ctx)
	return err
}
