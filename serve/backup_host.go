package serve

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/backup/check"
	"github.com/limpet-games/limpet/internal/ops/backup/hosted"
	"github.com/limpet-games/limpet/internal/ops/backup/offsite"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
	"github.com/limpet-games/limpet/internal/program/roomd"
	"github.com/limpet-games/limpet/snapshot/storeloss"
)

// newHostBackups implements [roomd.NewBackups].
func (a *app) newHostBackups(host roomd.BackupConfig) (_ roomd.Backups, err error) {
	if err := checkSystem(); err != nil {
		return nil, fmt.Errorf("--backup-to: %w", err)
	}
	store, ok := host.Store.(hosted.Store)
	if !ok {
		return nil, errors.New("--backup-to requires --redis")
	}
	cfg := hosted.Config{Node: host.Node, Store: store, Every: host.Every, Keep: host.Keep, Log: host.Log, IsHeld: host.IsHeld}
	if cfg.To, err = offsite.ParseDestination(host.To); err == nil {
		cfg.Bucket, err = cfg.To.Open()
	}
	if err != nil {
		return nil, fmt.Errorf("--backup-to: %w", err)
	}
	if cfg.Key, err = offsite.LoadKey(host.Key); err != nil {
		return nil, fmt.Errorf("--backup-key: %w", err)
	}
	given := settingsOfHost(a.name, host.Flags)
	// The name survives a restart in place, and with it the copy. Hosts of other clusters may share the parent.
	unique := sha256.Sum256([]byte(host.Node.Name() + " " + redisLocation(given.Get("redis"))))
	dir, err := filepath.Abs(filepath.Join(cmp.Or(host.Dir, os.TempDir()), fmt.Sprintf("limpet-backup-%x", unique[:8])))
	if err != nil {
		return nil, fmt.Errorf("--backup-dir: %w", err)
	}
	settings := &clusterSettings{host: given, saver: newSettingsSaver(a.name, ""), ask: host.Gateway,
		backups: remote.Repository{Bucket: cfg.Bucket, Key: cfg.Key}, log: host.Log}
	cfg.Dir, cfg.Settings = datadir.Dir(dir), settings.files
	cfg.Build = func() (id, path string) { return selfID(), self }
	cfg.Check = func(ctx context.Context, scratch string) check.Result {
		result, err := checkAtLowPriority(ctx, cfg.Dir, scratch)
		if err != nil {
			return check.Failure(fmt.Errorf("the check could not run: %w", err))
		}
		return result
	}
	return hosted.New(cfg), nil
}

// newestBackup implements [roomd.NewestBackup].
func newestBackup(ctx context.Context, host roomd.BackupConfig) (storeloss.Backup, error) {
	if host.To == "" {
		return offsite.NewestOf(ctx, datadir.Dir(host.ServeDir))
	}
	to, err := offsite.ParseDestination(host.To)
	if err != nil {
		return storeloss.Backup{}, err
	}
	r, err := to.Repository(host.Key)
	if err != nil {
		return storeloss.Backup{}, err
	}
	return offsite.NewestOfCluster(ctx, r, host.Store)
}
