package serve

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/backup/offsite"
	"github.com/limpet-games/limpet/internal/backup/recovery"
	"github.com/limpet-games/limpet/internal/cli"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/supervisor/datadir"
)

func (a *app) runRestore(ctx context.Context, args []string, std cli.Streams) int {
	f := flags.New("limpet restore", "Restores a backup, on this or a new machine. Stop limpet serve first. What it replaces is "+
		"kept in the data directory.\n\nFILE is from limpet backup; - is standard input. URL is a bucket or a directory, as for "+
		"--backup-to. With --at or --list it defaults to this server's.")
	f.Operands("FILE|URL", 0, 1)
	var data string
	f.String(&data, "data", "", "DIR", dataHelp)
	var list bool
	r := recovery.Request{Game: a.name, Command: a.program.Name}
	f.String(new(string), "at", "", "TIME", "restore the last remote backup up to this time: an age like 90m, or a date like "+
		"2026-12-30T14:00Z", func(text string) (err error) {
		r.At, err = flags.ParseTime(text, time.Now())
		return err
	})
	f.String(&r.Key, "backup-key", "", "FILE", "the key from limpet backup --print-key, or a file with it; defaults to this server's")
	f.Bool(&list, "list", "list the times of the remote backups, and change nothing")
	f.Bool(&r.TestCopy, "test-copy", "make a copy for testing, which never writes to a bucket, and sends no alert or heartbeat")
	f.Bool(&r.AllDeletions, "all-deletions", "also delete the users whom another server has deleted since the backup")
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
	r.Dir, r.From = found.Dir, strings.Join(f.Args(), "")
	switch selects := list || !r.At.IsZero(); {
	case r.From == "" && !selects && !offsite.DefaultOf(r.Dir).HasOwnKey():
		return f.Bad(errors.New("want FILE or URL"))
	case selects && !isRemote(r.From):
		return f.Bad(fmt.Errorf("--at and --list need a bucket or a directory, and %s is neither", r.From))
	case list:
		return std.Status("restore", printBackups(ctx, r, std.Out))
	}
	return std.Status("restore", restore(ctx, r, std))
}

// isRemote reports whether the operand of restore, which may be empty, names remote backups.
func isRemote(operand string) bool {
	info, err := os.Stat(operand)
	isDir := err == nil && info.IsDir()
	return operand == "" || strings.Contains(operand, "://") || isDir
}

func printBackups(ctx context.Context, r recovery.Request, out io.Writer) error {
	all, err := recovery.List(ctx, r)
	for i, b := range all {
		line := offsite.TimeOf(b.ID) + "  by " + b.Server
		if i > 0 && b.Generation != all[i-1].Generation {
			line += "  (the first after a restore or a takeover)"
		}
		if _, err := fmt.Fprintln(out, line); err != nil {
			return err
		}
	}
	return err
}

// restore completes a request, whose From is the command's operand, and carries it out.
func restore(ctx context.Context, r recovery.Request, std cli.Streams) error {
	lock, err := lockData(r.Dir)
	if err != nil {
		return err
	}
	defer func() { _ = lock.Close() }()
	if err := recovery.Resume(r.Dir); err != nil {
		return err
	}
	if err := initData(r.Dir); err != nil {
		return err
	}
	info, err := os.Stat(r.Dir.Path(datadir.Secrets))
	if err != nil {
		return err
	}
	r.UID, r.GID = owner(info)
	switch {
	case isRemote(r.From):
		r.Build = selfID()
	case r.From == "-":
		r.File = func() (io.ReadCloser, error) { return io.NopCloser(std.In), nil }
	default:
		r.File = func() (io.ReadCloser, error) { return os.Open(r.From) }
	}
	say := func(text string) { _, _ = fmt.Fprintln(std.Out, text) }
	return service{name: r.Game, data: r.Dir}.keepRestored(func() error { return applyRestore(ctx, r, say) })
}

func applyRestore(ctx context.Context, r recovery.Request, say lines) error {
	plan, err := recovery.NewPlan(ctx, r)
	if err != nil {
		return err
	}
	if id := plan.Backup; plan.Bucket != nil {
		say.printf("restoring the backup of %s (%s ago) from %s", offsite.TimeOf(id), time.Since(id.Time).Round(time.Second), plan.Bucket)
	}
	report, err := plan.Apply(ctx)
	if err != nil {
		return err
	}
	if report.Replaced == "" {
		say.printf("restored %s", r.Dir)
	} else {
		say.printf("restored %s; the previous data is in %s", r.Dir, report.Replaced)
	}
	for _, note := range report.Notes {
		say(note)
	}
	if r.TestCopy {
		describeCalls(ctx, r.Dir, say)
	}
	return nil
}
