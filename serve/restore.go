package serve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/backup"
	"github.com/limpet-games/limpet/internal/ops/backup/offsite"
	"github.com/limpet-games/limpet/internal/ops/backup/recovery"
	"github.com/limpet-games/limpet/internal/program/cli"
)

const restoreHelp = `Brings back what this server's store has lost. It compares the store and the newest backup room by room, and the later state wins. Hosts on Redis can keep running; the embedded store needs a stopped game. On a machine where the game is not installed, it also restores the secrets and the settings, of one server or of a cluster.

With --at, every room returns to the backup of that time. Stop the game first.

URL is a bucket or a directory, as for --backup-to, and defaults to this server's. FILE is a backup file; - is standard input. The directory of a SQLite store in its place is copied to --redis.`

func (a *app) runRestore(ctx context.Context, args []string, std cli.Streams) int {
	f := flags.New("limpet restore", restoreHelp)
	f.Operands("URL|FILE", 0, 1)
	var data string
	f.String(&data, "data", "", "DIR", dataHelp)
	var list bool
	r := recovery.Request{Game: a.name, Command: a.program.Name}
	f.String(new(string), "at", "", "TIME", "return every room to the last backup up to this time: now, an age like 90m, or a date like "+
		"2026-12-30T14:00Z", func(text string) (err error) {
		if r.At = time.Now(); text != "now" {
			r.At, err = flags.ParseTime(text, time.Now())
		}
		return err
	})
	f.String(&r.Key, "backup-key", "", "FILE", "the key of the backups, or a file with it; defaults to this server's")
	f.Bool(&list, "list", "list the times of the backups, and change nothing")
	f.Bool(&r.TestCopy, "test-copy", "make a copy for testing, which never writes to a bucket, and sends no alert or heartbeat")
	f.Bool(&r.RoomsOnly, "rooms-only", "restore no secrets and settings, although the game is not installed on this machine")
	f.Bool(&r.AllDeletions, "all-deletions", "also delete the users whom another server has deleted since the backup")
	f.String(new(string), "redis", "", "URL", "the Redis for the rooms; defaults to this server's")
	new(daemon.RedisTLS).Register(f)
	if status, ok := std.Parse(f, args); !ok {
		return status
	}
	if err := checkSystem(); err != nil {
		return f.Bad(err)
	}
	t, err := a.findRestoreTarget(data, f.Environment())
	if err != nil {
		return std.Status("restore", err)
	}
	operand := strings.Join(f.Args(), "")
	r.Dir, r.FindRedis = t.dir, t.findRedis
	if r.From = cmp.Or(operand, variable("backup-to"), t.installed.Get("backup-to")); r.From == "off" {
		r.From = ""
	}
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM, syscall.SIGHUP) // to remove what it has unpacked
	defer stop()
	switch store := storeIn(operand); {
	case (list || !r.At.IsZero()) && store != "", list && !isRemote(r.From):
		return f.Bad(fmt.Errorf("--at and --list need a bucket or a directory with backups, and %s is neither", r.From))
	case !isRemote(r.From) && !r.At.IsZero() && f.Given()["at"] != "now":
		return f.Bad(fmt.Errorf("%s is a single backup: to return every room to it, use --at now", r.From))
	case r.RoomsOnly && r.TestCopy:
		return f.Bad(errors.New("--rooms-only and --test-copy are mutually exclusive"))
	case store != "" && t.given.Get("redis") == "":
		return f.Bad(fmt.Errorf("%s has a store, not backups: to copy that to Redis, set --redis", operand))
	case store != "":
		return std.Status("restore", restoreStore(ctx, store, t.given, std.Out))
	case list:
		return std.Status("restore", printBackups(ctx, r, std.Out))
	}
	return std.Status("restore", t.restore(ctx, r, std))
}

// storeIn returns the SQLite store that a directory is or has, or "".
func storeIn(dir string) string {
	for _, store := range []string{dir, filepath.Join(dir, datadir.Store)} {
		if dir != "" && backup.HasStore(store) {
			return store
		}
	}
	return ""
}

func restoreStore(ctx context.Context, store string, given offsite.Settings, out io.Writer) error {
	redis, err := redisOf(given)
	if err == nil {
		err = copyToRedis(ctx, store, redis, out)
	}
	if err == nil {
		_, err = fmt.Fprintf(out, "Start the hosts with --redis, and with the same keys. The store in %s is unchanged: do not use both.\n", store)
	}
	return err
}

// showProgress returns a function that prints a number of rooms every few seconds.
func showProgress(out io.Writer) func(rooms int) {
	last := time.Now()
	return func(rooms int) {
		if time.Since(last) >= 2*time.Second {
			last = time.Now()
			_, _ = fmt.Fprintf(out, "%d rooms so far\n", rooms)
		}
	}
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

// restore completes a request, and carries it out.
func (t restoreTarget) restore(ctx context.Context, r recovery.Request, std cli.Streams) (err error) {
	switch {
	case isRemote(r.From):
		r.Build = selfID()
	case r.From == "-":
		r.File = func() (io.ReadCloser, error) { return io.NopCloser(std.In), nil }
	default:
		r.File = func() (io.ReadCloser, error) { return os.Open(r.From) }
	}
	r.Progress = showProgress(std.Out)
	say := func(text string) { _, _ = fmt.Fprintln(std.Advice(), text) }
	if r.Scratch = variable("backup-dir"); t.isServer() || t.isBareStore() {
		r.Scratch = string(t.dir)
	}
	hasOnlyRooms := recovery.IsDatabase(r.From)
	if r.TestCopy && hasOnlyRooms {
		return errors.New("a test copy needs a backup of a whole server, and this file has only rooms")
	}
	namesNothing := r.From == "" && absent(string(t.dir)) // it fails, and must leave no directory
	r.RoomsOnly = r.RoomsOnly || !r.TestCopy && (t.isSetUp() || hasOnlyRooms || namesNothing)
	if r.RoomsOnly {
		if t.isBareStore() || !t.isServer() {
			r.Store = string(t.dir)
		}
		return applyRestore(ctx, r, say)
	}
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
	result := "restored"
	if report.Unchanged {
		result = "nothing was lost, so nothing was changed"
	}
	if report.Dir {
		result += " " + string(r.Dir)
	}
	if report.Replaced != "" {
		result += "; the previous data is in " + report.Replaced
	}
	say(result)
	for _, note := range report.Notes {
		say(note)
	}
	if r.TestCopy {
		describeCalls(r.Dir, say)
	}
	return nil
}
