package serve

import (
	"archive/tar"
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/signal"
	"path"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"golang.org/x/term"

	"github.com/limpet-games/limpet/internal/cli"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/supervisor/datadir"
	"github.com/limpet-games/limpet/internal/sys/atomicfile"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
)

// A backup is a gzipped tar archive of a data directory's secrets and certificates, and of storeEntry.
var storeEntry = path.Join(datadir.Store, sqlitestore.FileName)

func (a *app) runBackup(ctx context.Context, args []string, std cli.Streams) int {
	f := flags.New("limpet backup", "Writes a consistent backup of limpet serve, which may be running, as a .tar.gz file: the "+
		"rooms, tasks and bans, the secrets and the certificates. An existing FILE is replaced; - is standard output.")
	f.Operands("FILE", 0, 1)
	var data string
	f.String(&data, "data", "", "DIR", dataHelp)
	var showKey, takesOver bool
	f.Bool(&showKey, "print-key", "in place of FILE: print the key of the remote backups, which a restore on another machine needs")
	f.Bool(&takesOver, "take-over", "in place of FILE: go on with remote backups although another server has written the last")
	if status, ok := std.Parse(f, args); !ok {
		return status
	}
	hasFile, hasAction := len(f.Args()) > 0, showKey || takesOver
	if hasFile == hasAction || (showKey && takesOver) {
		return f.Bad(errors.New("want one of FILE, --print-key and --take-over"))
	}
	found, err := a.find(data)
	switch {
	case err != nil:
		return std.Status("backup", err)
	case showKey:
		return std.Status("backup", printKey(found.Dir, std))
	case takesOver:
		return std.Status("backup", takeOver(found.Dir, std))
	}
	if found.State.Redis {
		_, _ = fmt.Fprintln(std.Err, "The rooms are in Redis, and not in this backup: back up Redis too.")
	}
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM) // to remove the temporary files
	defer stop()
	name := f.Args()[0]
	if name == "-" {
		if out, ok := std.Out.(*os.File); ok && term.IsTerminal(int(out.Fd())) {
			return f.Bad(errors.New("standard output is a terminal: redirect it, or name a file"))
		}
		if out, ok := std.Out.(*os.File); ok {
			if offset, _ := out.Seek(0, io.SeekCurrent); offset > 0 { // a pipe has none
				return std.Status("backup", errors.New("a package of the game has printed to standard output: name a file instead"))
			}
		}
		if err := makePrivate(std.Out); err != nil {
			_, _ = fmt.Fprintf(std.Err, "Other users may be able to read the secrets in this backup: %v\n", err)
		}
		return std.BackupStatus(writeBackup(ctx, found, "", std.Out))
	}
	if err = backupToFile(ctx, found, name); err == nil {
		_, err = fmt.Fprintf(std.Out, "backed up %s to %s; keep it private, as it holds the secrets\n", found.Dir, name)
	}
	return std.BackupStatus(err)
}

// splitDamage separates the damage of a store, despite which a backup has been written, from other errors.
func splitDamage(result error) (damage, err error) {
	if errors.As(result, new(*sqlitestore.DamageError)) {
		return result, nil
	}
	return nil, result
}

// makePrivate restricts out to its owner if it is a regular file, which a shell has created with its own umask.
func makePrivate(out io.Writer) error {
	file, ok := out.(*os.File)
	if !ok {
		return nil
	}
	info, err := file.Stat()
	if err != nil || !info.Mode().IsRegular() || info.Mode().Perm()&0o077 == 0 {
		return err
	}
	return file.Chmod(info.Mode().Perm() &^ 0o077)
}

// backupToFile replaces the file only with a complete backup.
func backupToFile(ctx context.Context, found datadir.Found, name string) error {
	if info, err := os.Lstat(name); err == nil && (!info.Mode().IsRegular() || info.Size() > 0 && !isGzip(name)) {
		return fmt.Errorf("%s exists and is not a backup", name)
	}
	var damage error
	err := atomicfile.Replace(name, atomicfile.Options{Shared: true}, func(file *os.File) (err error) {
		damage, err = splitDamage(writeBackup(ctx, found, filepath.Dir(name), file))
		if damage != nil && isGzip(name) {
			return fmt.Errorf("the store is damaged, and %s may have rooms that it has lost: name a new file", name)
		}
		return err
	})
	return cmp.Or(err, damage)
}

func isGzip(name string) bool {
	file, err := os.Open(name)
	if err != nil {
		return false
	}
	defer func() { _ = file.Close() }()
	_, err = gzip.NewReader(file)
	return err == nil
}

// writeBackup writes an archive to out. It needs space for a copy of the store in the directory scratch.
func writeBackup(ctx context.Context, found datadir.Found, scratch string, out io.Writer) error {
	// Root may be reading a directory of the server's user, whose links must not lead out of it.
	root, err := os.OpenRoot(string(found.Dir))
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }()
	compressed, _ := gzip.NewWriterLevel(out, gzip.BestSpeed) // the level is valid
	archive := tar.NewWriter(compressed)
	if err := eachSecret(root.FS(), func(name string) error { return addSecret(archive, root.FS(), name) }); err != nil {
		return err
	}
	var damage error
	if !found.State.Redis {
		if damage, err = splitDamage(addStore(ctx, archive, found.Dir, scratch)); err != nil {
			return err
		}
	}
	return cmp.Or(archive.Close(), compressed.Close(), damage)
}

// eachSecret calls f with the names of a data directory's secrets and certificates.
func eachSecret(data fs.FS, f func(name string) error) error {
	for _, dir := range []string{datadir.Secrets, datadir.Certificates} {
		err := fs.WalkDir(data, dir, func(name string, entry fs.DirEntry, err error) error {
			if err == nil && entry.Type().IsRegular() && path.Ext(name) != ".lock" {
				err = f(name)
			}
			if dir == datadir.Certificates && errors.Is(err, fs.ErrNotExist) { // there are none, or one is being replaced
				return nil
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func addSecret(archive *tar.Writer, data fs.FS, name string) error {
	if name != backupURLFile {
		return addFile(archive, data, name, name)
	}
	text, err := fs.ReadFile(data, name)
	if err != nil {
		return err
	}
	to := destination(strings.TrimSuffix(string(text), "\n")).withoutCredentials() + "\n"
	if err := archive.WriteHeader(&tar.Header{Name: name, Size: int64(len(to)), Mode: 0o600, ModTime: time.Now()}); err != nil {
		return err
	}
	_, err = archive.Write([]byte(to))
	return err
}

func addStore(ctx context.Context, archive *tar.Writer, dir datadir.Dir, scratch string) error {
	scratch, err := os.MkdirTemp(scratch, ".backup-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(scratch) }()
	damage, err := splitDamage(sqlitestore.Backup(ctx, dir.Path(datadir.Store), filepath.Join(scratch, sqlitestore.FileName)))
	if err != nil {
		return err
	}
	return cmp.Or(addFile(archive, os.DirFS(scratch), sqlitestore.FileName, storeEntry), damage)
}

func addFile(archive *tar.Writer, files fs.FS, name, as string) error {
	file, err := files.Open(name)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()
	info, err := file.Stat()
	if err != nil {
		return err
	}
	if err := archive.WriteHeader(&tar.Header{Name: as, Size: info.Size(), Mode: 0o600, ModTime: info.ModTime()}); err != nil {
		return err
	}
	_, err = io.CopyN(archive, file, info.Size())
	return err
}
