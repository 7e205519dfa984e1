package serve

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"syscall"

	"golang.org/x/term"

	"github.com/limpet-games/limpet/internal/backup"
	"github.com/limpet-games/limpet/internal/backup/offsite"
	"github.com/limpet-games/limpet/internal/backup/remote"
	"github.com/limpet-games/limpet/internal/cli"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/supervisor/datadir"
)

func (a *app) runBackup(ctx context.Context, args []string, std cli.Streams) int {
	f := flags.New("limpet backup", "Writes a consistent backup of limpet serve, which may be running, as a .tar.gz file: the "+
		"rooms, tasks and bans, the secrets and the certificates. An existing FILE is replaced; - is standard output.")
	f.Operands("FILE", 0, 1)
	var data string
	f.String(&data, "data", "", "DIR", dataHelp)
	var checks, showKey, makesKey, takesOver bool
	f.Bool(&checks, "check", "in place of FILE: prove that the newest remote backup can be restored, as the server does daily")
	f.Bool(&showKey, "print-key", "in place of FILE: print the key of the remote backups, which a restore on another machine needs")
	f.Bool(&makesKey, "new-key", "in place of FILE: print a new key, for the --backup-key of a cluster's hosts")
	f.Bool(&takesOver, "take-over", "in place of FILE: take the remote backups, the alerts and the heartbeat over from another server")
	var cluster clusterBackups
	cluster.register(f)
	if status, ok := std.Parse(f, args); !ok {
		return status
	}
	actions := slices.DeleteFunc([]bool{len(f.Args()) > 0, checks, showKey, makesKey, takesOver}, func(given bool) bool { return !given })
	if len(actions) != 1 {
		return f.Bad(errors.New("want one of FILE, --check, --print-key, --new-key and --take-over"))
	}
	if makesKey {
		return std.Status("backup", printNewKey(std))
	}
	found, err := a.find(data)
	isServe := err == nil && !found.State.Joined
	isOfServe := isServe && f.FromEnv("redis") // it has the same variable
	switch asksHosts := cluster.redis != "" && !isOfServe; {
	case checks && asksHosts:
		return std.Status("backup", cluster.check(ctx, std.Out))
	case takesOver && asksHosts:
		return std.Status("backup", cluster.takeOver(ctx, std.Out))
	case err != nil && (checks || takesOver):
		return std.Status("backup", fmt.Errorf("%w; for a cluster, set --redis", err))
	case err != nil:
		return std.Status("backup", err)
	case takesOver && !isServe:
		return f.Bad(errors.New("the hosts of a cluster make these backups: set --redis"))
	case checks:
		return std.Status("backup", checkBackup(ctx, found, std.Out))
	case showKey:
		return std.Status("backup", printKey(ctx, found.Dir, std))
	case takesOver:
		return std.Status("backup", takeOver(found.Dir, std))
	}
	if found.State.Redis {
		_, _ = fmt.Fprintln(std.Err, "The rooms are in Redis, and not in this backup: back up Redis too, as with --backup-to.")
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
		return std.BackupStatus(backup.Write(ctx, found, "", std.Out))
	}
	if err = backup.WriteFile(ctx, found, name); err == nil {
		_, err = fmt.Fprintf(std.Out, "backed up %s to %s; keep it private, as it holds the secrets\n", found.Dir, name)
	}
	return std.BackupStatus(err)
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

// printKey implements backup --print-key.
func printKey(ctx context.Context, dir datadir.Dir, std cli.Streams) error {
	key, err := offsite.KeyOf(dir)
	if err == nil {
		err = checkKey(ctx, dir, std.Err)
	}
	if err != nil {
		return err
	}
	if err := writeKey(key, std); err != nil {
		return err
	}
	return offsite.MarkKeySaved(dir)
}

// printNewKey implements backup --new-key.
func printNewKey(std cli.Streams) error {
	key, err := remote.NewKey()
	if err != nil {
		return err
	}
	return writeKey(key, std)
}

func writeKey(key remote.Key, std cli.Streams) error {
	if err := makePrivate(std.Out); err != nil {
		_, _ = fmt.Fprintf(std.Err, "Other users may be able to read this key: %v\n", err)
	}
	if _, err := fmt.Fprintln(std.Out, key.Text()); err != nil {
		return err
	}
	_, _ = fmt.Fprintln(std.Err, "Keep this key off this machine, as in a password manager. No remote backup can be restored without it.")
	return nil
}

func saveKeyAdvice(game string) string {
	return "the key of the remote backups exists only on this machine: run " + game + " backup --print-key, and keep it elsewhere"
}

// takeOver implements backup --take-over.
func takeOver(dir datadir.Dir, std cli.Streams) error {
	b, err := offsite.TakeOver(dir)
	if err == nil {
		_, err = fmt.Fprintf(std.Out, "this server takes %s over with its next backup, unless that has backups with another key\n"+
			"Users whom only the other server has deleted stay here; the log will name them.\n", b)
	}
	return err
}
