package offsite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/node/supervisor"
	"github.com/limpet-games/limpet/internal/ops/backup"
	"github.com/limpet-games/limpet/internal/ops/backup/bucket"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
)

// ExportConfig says what Export backs up.
type ExportConfig struct {
	// One of these has the rooms.
	Store string // the directory of a SQLite store
	Redis Redis

	Dir   datadir.Dir   // has the secrets; may be ""
	Setup datadir.Setup // may be zero
}

// Export makes one backup in a directory with its own key, whatever other backups the server makes. It creates the directory,
// or adds to one that it has created before, where backups expire as they do by default elsewhere. Hosts may be using the store.
//
// If that is damaged, the backup has all that is readable, and the error wraps a [*sqlitestore.DamageError].
func Export(ctx context.Context, to Destination, cfg ExportConfig) error {
	isNew, err := to.checkExport(cfg.Dir)
	if err != nil {
		return err
	}
	lock, err := supervisor.Lock(string(to))
	if err != nil {
		return fmt.Errorf("%s: %w", to, err)
	}
	damage, err := cfg.export(ctx, to, !to.HasOwnKey())
	_ = lock.Close() // it is empty
	switch {
	case err != nil && isNew: // it must not look like a backup
		return errors.Join(err, os.RemoveAll(string(to)))
	case err == nil && damage != nil:
		return damage
	}
	return err
}

// checkExport returns an error unless Export may write to d, and reports whether it has to create it.
func (d Destination) checkExport(data datadir.Dir) (isNew bool, err error) {
	switch entries, err := os.ReadDir(string(d)); {
	case !d.IsDir():
		return false, errors.New("name a directory: to send backups to a bucket, start the server with --backup-to")
	case data != "" && d.isWithin(data):
		return false, errors.New("name a directory outside the data directory")
	case errors.Is(err, fs.ErrNotExist):
		return true, nil
	case err != nil:
		return false, err
	case len(entries) > 0 && !d.HasOwnKey():
		return false, fmt.Errorf("%s has other files: name a new directory, or one that this command has filled", d)
	}
	return false, nil
}

func (cfg ExportConfig) export(ctx context.Context, to Destination, isNew bool) (damage *sqlitestore.DamageError, err error) {
	key, err := to.ownKeyOrNew()
	if err != nil {
		return nil, err
	}
	if err := to.ensureOwnKey(key); err != nil {
		return nil, err
	}
	scratch := datadir.Dir(to).Path(".partial")
	if err := errors.Join(os.RemoveAll(scratch), os.Mkdir(scratch, 0o700)); err != nil { // a command that was killed has left it
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(scratch)) }()
	uploads := remote.Config{
		Repository: remote.Repository{Bucket: bucket.Dir(to), Key: key}, Exclusive: true, Dir: scratch, Store: filepath.Join(scratch, datadir.Store),
		Every: remote.Interval, Keep: DefaultKeep, Server: ServerName(cmp.Or(cfg.Dir, datadir.Dir(cfg.Store))), Log: zerolog.Nop(), Files: cfg.files,
		Guard: readingGuard{guard{redis: cfg.Redis, dir: cfg.Store}, to},
	}
	if cfg.Redis != nil {
		m := newRedisCopy(cfg.Redis, uploads.Store, uploads.Log)
		defer m.Close()
		uploads.Redis, uploads.Refresh = cfg.Redis, m.refresh
	} else if damage, err = copyStore(ctx, cfg.Store, uploads.Store); err != nil {
		return nil, err
	}
	if damage != nil && len(damage.Rewound) > 0 && !isNew { // it would take the place of a backup that may have more of those rooms
		return nil, fmt.Errorf("%s\nnothing was backed up: to keep what is readable, name a new directory", damage.Error())
	}
	if damage != nil {
		for _, room := range slices.Concat(damage.Lost, damage.Rewound) {
			uploads.Damaged = append(uploads.Damaged, string(room))
		}
		uploads.Damaged = append(uploads.Damaged, damage.Tables...)
	}
	_, err = remote.NewUploader(uploads).Once(ctx)
	return damage, err
}

// copyStore copies what is readable of a store, because the store's own change log belongs to the server's backups.
func copyStore(ctx context.Context, from, to string) (*sqlitestore.DamageError, error) {
	if err := os.Mkdir(to, 0o700); err != nil {
		return nil, err
	}
	err := sqlitestore.Backup(ctx, from, filepath.Join(to, sqlitestore.FileName))
	damage, isDamaged := errors.AsType[*sqlitestore.DamageError](err)
	if err != nil && !isDamaged {
		return nil, err
	}
	return damage, sqlitestore.RemoveChangeLog(ctx, to)
}

func (cfg ExportConfig) files(ctx context.Context) ([]remote.File, error) {
	lasting := redisLasting{store: cfg.Redis}
	files, err := lasting.files(ctx)
	if err != nil || cfg.Dir == "" {
		return files, err
	}
	// Root may be reading a directory of the server's user, whose links must not lead out of it.
	root, err := os.OpenRoot(string(cfg.Dir))
	if err != nil {
		return nil, err
	}
	defer func() { _ = root.Close() }()
	secrets, err := secretsIn(root.FS())
	if err != nil {
		return nil, err
	}
	// A restore looks for later deletions and bans in the server's bucket.
	if text, err := root.ReadFile(datadir.BackupURL); err == nil {
		to := backup.WithoutCredentials(strings.TrimSuffix(string(text), "\n"))
		files = append(files, remote.FileOf(datadir.BackupURL, []byte(to+"\n")))
	}
	for name, data := range cfg.Setup.Settings {
		files = append(files, remote.FileOf(name, data))
	}
	if cfg.Setup.Build != "" {
		files = append(files, buildFile(cfg.Setup.BuildID, func() (*os.File, error) { return os.OpenInRoot(string(cfg.Dir), cfg.Setup.Build) }))
	}
	return append(files, secrets...), nil
}
