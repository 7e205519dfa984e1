package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/cluster/certs"
	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/storedump"
	"github.com/limpet-games/limpet/snapshot/redisstore"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
)

// copyFlags are the flags of limpet copy-store.
type copyFlags struct {
	data  storeDir
	redis string
	tls   daemon.RedisTLS
	json  bool
}

func runCopyStore(ctx context.Context, args []string, std Streams) int {
	var o copyFlags
	f := flags.New("limpet copy-store", "Copies the SQLite store to an empty Redis, and verifies the copy. Stop the hosts first. "+
		"After an interruption, run it again.")
	o.data.register(f)
	f.String(&o.redis, "redis", "", "URL", "the target, as for roomd")
	o.tls.Register(f)
	f.Bool(&o.json, "json", "print JSON")
	f.Operands("", 0, 1024) // rejected below, because the parser would quote a URL with its password
	if status, ok := std.Parse(f, args); !ok {
		return status
	}
	if o.redis == "" || len(f.Args()) > 0 {
		return f.Bad(errors.New("specify the target with --redis URL, and the source with --data DIR"))
	}
	cfg, err := o.config()
	if err != nil {
		return f.Bad(err)
	}
	dir, err := o.data.find(std.program, false)
	if err != nil {
		return f.Bad(err)
	}
	return std.Status("copy-store", o.copy(ctx, dir, cfg, std))
}

func (o *copyFlags) config() (cfg redisstore.Config, err error) {
	if _, _, err := redisstore.ParseURL(o.redis); err != nil {
		return cfg, err
	}
	if err := o.tls.Check(o.redis); err != nil {
		return cfg, err
	}
	cfg.TLS, err = o.tls.Open(certs.Watch{Log: zerolog.Nop(), What: "redis"})
	return cfg, err
}

func (o *copyFlags) copy(ctx context.Context, dir string, cfg redisstore.Config, std Streams) error {
	copied, err := copyStore(ctx, dir, o.redis, cfg, std.Err)
	if err != nil {
		return err
	}
	if o.json {
		return PrintJSON(std.Out, copied)
	}
	next := "Start the hosts with --redis in place of --data, and with the same keys."
	if _, ok := std.program.find("serve"); ok {
		next = "Start the hosts of a cluster with this --redis in place of --data, and with the same keys. On a single server, " +
			"add it to the flags of serve or install."
	}
	_, err = fmt.Fprintf(std.Out, "copied and verified: %s\n%s\nThe store in %s is unchanged: do not use both.\n",
		totalsText(copied), next, dir)
	return err
}

// CopyStore copies the SQLite store in dir to a Redis, as limpet copy-store does. It prints its progress and the totals.
func CopyStore(ctx context.Context, dir, url string, cfg redisstore.Config, out io.Writer) error {
	copied, err := copyStore(ctx, dir, url, cfg, out)
	if err == nil {
		_, err = fmt.Fprintf(out, "copied and verified: %s\n", totalsText(copied))
	}
	return err
}

func copyStore(ctx context.Context, dir, url string, cfg redisstore.Config, notes io.Writer) (copied storedump.Totals, err error) {
	redisstore.LogClient(zerolog.Nop())
	var warnings []string
	err = sqlitestore.Export(ctx, dir, func(from storedump.Source) (err error) {
		copied, warnings, err = redisstore.Import(ctx, url, cfg, from, copyProgress(notes))
		return err
	})
	for _, line := range warnings {
		fmt.Fprintf(notes, "warning: %s\n", line)
	}
	return copied, err
}

const copyProgressEvery = 2 * time.Second

// copyProgress returns a function that prints the progress of a long copy.
func copyProgress(out io.Writer) func(storedump.Progress) {
	last := time.Now()
	return func(p storedump.Progress) {
		if time.Since(last) < copyProgressEvery {
			return
		}
		last = time.Now()
		doing := "copying"
		if p.Verifying {
			doing = "verifying"
		}
		fmt.Fprintf(out, "%s: %s\n", doing, totalsText(p.Totals))
	}
}

func totalsText(t storedump.Totals) string {
	return fmt.Sprintf("rooms %d, closed rooms %d, journal entries %d, task reminders %d, bans and maintenance %d, other records %d",
		t.Rooms, t.Tombstones, t.Entries, t.Reminders, t.Rows, t.Other)
}
