package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/backup/offsite"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
)

// exportServer backs up the server with a data directory. cluster reaches its Redis if the server cannot tell.
func exportServer(ctx context.Context, to string, found datadir.Found, cluster clusterBackups, std Streams) error {
	cfg := offsite.ExportConfig{Dir: found.Dir}
	if err := found.Dir.Ask(datadir.SetupRequest, serveTimeout, &cfg.Setup); err != nil {
		_, _ = fmt.Fprintln(std.Err, "The backup will lack the settings and the build, which only a running serve of this release can tell.")
	}
	if !found.State.Redis {
		cfg.Store = found.Dir.Path(datadir.Store)
		return export(ctx, to, cfg, std)
	}
	if setup := cfg.Setup; setup.Redis != "" {
		cluster = clusterBackups{setup.Redis, daemon.RedisTLS{CA: setup.RedisCA, Cert: setup.RedisCert, Key: setup.RedisKey}}
	}
	if cluster.redis == "" {
		return errors.New("this server keeps its rooms in Redis: set --redis")
	}
	return exportRedis(ctx, to, cfg, cluster, std)
}

func exportRedis(ctx context.Context, to string, cfg offsite.ExportConfig, cluster clusterBackups, std Streams) error {
	store, err := cluster.open()
	if err != nil {
		return err
	}
	defer func() { _ = store.Shut() }() // its calls have returned
	cfg.Redis = store
	return export(ctx, to, cfg, std)
}

// export implements backup DIR.
func export(ctx context.Context, name string, cfg offsite.ExportConfig, std Streams) error {
	// A script that expects a file must fail, and not get a directory of that name.
	if name == "-" || slices.Contains([]string{".gz", ".tgz", ".db"}, filepath.Ext(name)) {
		return errors.New("a backup is a directory, not a file: name one, and pack that if you need a file")
	}
	to, err := offsite.ParseDestination(name)
	if err != nil {
		return err
	}
	err = offsite.Export(ctx, to, cfg)
	if _, isDamaged := errors.AsType[*sqlitestore.DamageError](err); err == nil || isDamaged {
		err = errors.Join(err, giveToSudoer(string(to)))
	}
	if err != nil {
		return err
	}
	contents := "the rooms and the secrets"
	if cfg.Dir == "" {
		contents = "the rooms, but no secrets,"
	} else if cfg.Setup.Build != "" {
		contents = "the rooms, the secrets, the settings and the build"
	}
	_, err = fmt.Fprintf(std.Out, "backed up %s to %s; keep it private, because its key is in it\n", contents, name)
	return err
}

// giveToSudoer gives a directory to the user who has run sudo, if any, so that she can copy it to another machine.
func giveToSudoer(dir string) error {
	uid, uidErr := strconv.Atoi(os.Getenv("SUDO_UID"))
	gid, gidErr := strconv.Atoi(os.Getenv("SUDO_GID"))
	if uidErr != nil || gidErr != nil || os.Geteuid() != 0 {
		return nil
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }()
	return fs.WalkDir(root.FS(), ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return root.Lchown(name, uid, gid)
	})
}

// exitDamaged is the status of a command that has backed up what is readable of a damaged store.
const exitDamaged = 3

// exportStatus is like Status, for the result of export.
func exportStatus(std Streams, err error) int {
	damage, ok := errors.AsType[*sqlitestore.DamageError](err)
	if !ok {
		return std.Status("backup", err)
	}
	std.Status("backup", fmt.Errorf("the backup has all that is readable of a damaged store: %w", damage))
	return exitDamaged
}
