package serve

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/limpet-games/limpet/internal/backup/check"
	"github.com/limpet-games/limpet/internal/backup/hosted"
	"github.com/limpet-games/limpet/internal/backup/offsite"
	"github.com/limpet-games/limpet/internal/backup/remote"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/roomd"
	"github.com/limpet-games/limpet/internal/storeloss"
	"github.com/limpet-games/limpet/internal/supervisor/datadir"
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
	given := offsite.Settings{Game: a.name, Variables: host.Flags.Environment(), OfCluster: true}
	// The name survives a restart in place, and with it the copy. Hosts of other clusters may share the parent.
	unique := sha256.Sum256([]byte(host.Node.Name() + " " + redisLocation(given.Get("redis"))))
	dir, err := filepath.Abs(filepath.Join(cmp.Or(host.Dir, os.TempDir()), fmt.Sprintf("limpet-backup-%x", unique[:8])))
	if err != nil {
		return nil, fmt.Errorf("--backup-dir: %w", err)
	}
	cfg.Dir, cfg.Settings = datadir.Dir(dir), newHostSettings(given).files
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

// ofGame lists the flags of a host that say how the game's data is kept, or who hears of problems. A backup leaves the others
// out, because they describe one machine of a cluster, and a restore makes its settings the defaults of serve.
var ofGame = []string{
	"redis", "redis-ca", "redis-cert", "redis-key", "checkpoint-keys-file", "checkpoint-encrypt", "checkpoint-bytes",
	"insecure-accept-unsealed", "lost-checkpoint-keys", "keep-rooms", "backup-keep", "alert-url", "heartbeat-url",
}

// hostSettings provides a host's settings and secrets for each backup, under the names that serve gives them.
type hostSettings struct {
	saver    *settingsSaver
	secrets  map[string]string // files by their names in a backup
	contents map[string][]byte // like the host, it keeps what it has read if a file goes away
}

func newHostSettings(given offsite.Settings) *hostSettings {
	h := &hostSettings{
		secrets:  map[string]string{datadir.ClusterKey: given.Get("cluster-key-file"), datadir.OpsTokens: given.Get("ops-token-file")},
		contents: map[string][]byte{},
	}
	given.Variables = slices.DeleteFunc(given.Variables, func(entry string) bool { return !isSetting(entry, ofGame...) })
	h.saver = &settingsSaver{settings: given, gameEnv: service{name: given.Game}.gameEnvCopy(), contents: map[string][]byte{}}
	return h
}

func (h *hostSettings) files() ([]remote.File, error) {
	files, err := h.saver.files()
	for name, file := range h.secrets {
		if file == "" { // a cluster on loopback needs neither
			continue
		}
		data, unreadable := os.ReadFile(flags.Trim(file))
		if unreadable == nil {
			h.contents[name] = data
		} else if h.contents[name] == nil {
			return nil, unreadable
		}
		files = append(files, remote.FileOf(name, h.contents[name]))
	}
	return files, err
}
