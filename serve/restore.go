package serve

import (
	"archive/tar"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/cli"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/supervisor/datadir"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
)

// restored lists the directories that a backup file replaces.
var restored = []string{datadir.Secrets, datadir.Certificates, datadir.Store}

func (a *app) runRestore(ctx context.Context, args []string, std cli.Streams) int {
	f := flags.New("limpet restore", "Restores a backup, on this or a new machine. Stop limpet serve first. What it replaces is "+
		"kept in the data directory.\n\nFILE is from limpet backup; - is standard input. URL is a bucket or a directory, as for "+
		"--backup-to. With --at or --list it defaults to this server's.")
	f.Operands("FILE|URL", 0, 1)
	var data string
	f.String(&data, "data", "", "DIR", dataHelp)
	remote := remoteRestore{app: a}
	remote.register(f)
	if status, ok := std.Parse(f, args); !ok {
		return status
	}
	if err := checkSystem(); err != nil {
		return f.Bad(err)
	}
	found, err := datadir.Find(a.name, data)
	if err == nil && found.Dir == "" {
		found.Dir, err = a.dataDir(data)
	}
	if err != nil {
		return std.Status("restore", err)
	}
	name, selects := strings.Join(f.Args(), ""), remote.list || !remote.at.IsZero()
	switch {
	case name == "" && !selects:
		return f.Bad(errors.New("want FILE or URL"))
	case name == "" || isRemote(name):
		return std.Status("restore", remote.run(ctx, name, found.Dir, std.Out))
	case selects:
		return f.Bad(fmt.Errorf("--at and --list need a bucket or a directory, and %s is neither", name))
	case name == "-":
		return std.Status("restore", restore(ctx, std.In, found.Dir, std.Out))
	}
	file, err := os.Open(name)
	if err != nil {
		return std.Status("restore", err)
	}
	defer func() { _ = file.Close() }()
	return std.Status("restore", restore(ctx, file, found.Dir, std.Out))
}

// restore restores a file of limpet backup.
func restore(ctx context.Context, backup io.Reader, dir datadir.Dir, out io.Writer) error {
	return restoreWith(ctx, dir, out, func(staging datadir.Dir) error {
		err := unpackBackup(ctx, backup, staging)
		if errors.Is(err, io.ErrUnexpectedEOF) {
			return errors.New("the file is truncated\nnothing was changed: copy it again, or restore another backup")
		}
		if err != nil {
			return fmt.Errorf("%w\nnothing was changed", err)
		}
		return keepDestination(dir, staging)
	})
}

// stagingDir is where a restore unpacks a backup.
const stagingDir = "restoring"

// restoreWith changes nothing until unpack has written and checked a whole backup.
func restoreWith(ctx context.Context, dir datadir.Dir, out io.Writer, unpack func(staging datadir.Dir) error) error {
	lock, err := lockData(dir)
	if err != nil {
		return err
	}
	defer func() { _ = lock.Close() }()
	if err := initData(dir); err != nil {
		return err
	}
	info, err := os.Stat(dir.Path(datadir.Secrets))
	if err != nil {
		return err
	}
	staging := datadir.Dir(dir.Path(stagingDir))
	if err := os.RemoveAll(string(staging)); err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(string(staging)) }()
	if err := unpack(staging); err != nil {
		return fmt.Errorf("read the backup: %w", err)
	}
	deleted := cli.DeletionsIn(ctx, dir.Path(datadir.Store), out)
	if err := cli.AddDeletions(ctx, staging.Path(datadir.Store), deleted, out); err != nil {
		return err
	}
	carryRemoteDeletions(ctx, staging, out)
	uid, gid := owner(info) // the server's user, if root restores
	err = filepath.WalkDir(string(staging), func(name string, _ fs.DirEntry, err error) error {
		if err != nil || uid == os.Geteuid() {
			return err
		}
		return os.Lchown(name, uid, gid)
	})
	if err != nil {
		return err
	}
	kept, err := os.MkdirTemp(string(dir), "replaced-"+time.Now().Format(time.DateOnly)+"-")
	if err != nil {
		return err
	}
	inRedis := absent(staging.Path(datadir.Store))
	for _, name := range slices.Concat(restored, []string{settingsDir, restoredBuildDir, restoredRoomsDir, remoteDir}) {
		if absent(staging.Path(name)) {
			continue
		}
		// Remove succeeds for an empty directory, which is not worth keeping.
		if os.Remove(dir.Path(name)) != nil && !absent(dir.Path(name)) {
			err = os.Rename(dir.Path(name), filepath.Join(kept, name))
		}
		if err != nil {
			return err
		}
		if err := os.Rename(staging.Path(name), dir.Path(name)); err != nil {
			return err
		}
	}
	text := "restored " + string(dir)
	if os.Remove(kept) != nil {
		text += "; the previous data is in " + kept
	}
	if inRedis {
		if err := os.WriteFile(dir.Path(inRedisFile), nil, 0o600); err != nil {
			return err
		}
		text += "\nThis backup has no rooms, because they were in Redis: pass --redis to serve or install."
	}
	_, err = fmt.Fprintln(out, text)
	return err
}

func unpackBackup(ctx context.Context, backup io.Reader, to datadir.Dir) error {
	compressed, err := gzip.NewReader(backup)
	if err != nil {
		return errors.New("it is not a file of limpet backup")
	}
	const database = "backup.db"
	for archive := tar.NewReader(compressed); ; {
		h, err := archive.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return err
		}
		name := path.Clean(h.Name)
		top, _, _ := strings.Cut(name, "/")
		switch {
		case h.Typeflag == tar.TypeDir:
			continue
		case h.Typeflag != tar.TypeReg || top == name || !slices.Contains(restored, top) || top == datadir.Store && name != storeEntry:
			return fmt.Errorf("unexpected entry %q", h.Name)
		case name == storeEntry:
			name = database
		}
		if err := errors.Join(os.MkdirAll(filepath.Dir(to.Path(name)), 0o700), writeFrom(to.Path(name), archive, 0o600)); err != nil {
			return err
		}
	}
	if _, err := io.Copy(io.Discard, compressed); err != nil { // the checksum is at the end
		return err
	}
	if absent(to.Path(datadir.ClusterKey)) {
		return errors.New("it has no secrets")
	}
	if absent(to.Path(database)) { // the rooms are in Redis
		return nil
	}
	_, err = sqlitestore.Restore(ctx, to.Path(database), to.Path(datadir.Store))
	return err
}
