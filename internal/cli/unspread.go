package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/snapshot/redisstore"
)

func runUnspread(ctx context.Context, args []string, std Streams) int {
	var o copyFlags
	f := flags.New("limpet unspread", "Moves the reminders of a Redis Cluster back to the slot in which Limpet 0.10.0 looks for them. "+
		"First remove spread_reminders=true from all hosts. After an interruption, run it again.")
	f.String(&o.redis, "redis", "", "URL", "the Cluster, as for roomd")
	o.tls.Register(f)
	f.Bool(&o.json, "json", "print JSON")
	f.Operands("", 0, 1024) // rejected below, because the parser would quote a URL with its password
	if status, ok := std.Parse(f, args); !ok {
		return status
	}
	if o.redis == "" || len(f.Args()) > 0 {
		return f.Bad(errors.New("specify the Cluster with --redis URL"))
	}
	cfg, err := o.config()
	if err != nil {
		return f.Bad(err)
	}
	return std.Status("unspread", o.unspread(ctx, cfg, std))
}

func (o *copyFlags) unspread(ctx context.Context, cfg redisstore.Config, std Streams) error {
	redisstore.LogClient(zerolog.Nop())
	store, err := redisstore.New(o.redis, cfg)
	if err != nil {
		return err
	}
	moved, err := store.UnspreadReminders(ctx)
	if err := errors.Join(err, store.Shut()); err != nil {
		return err
	}
	if o.json {
		return PrintJSON(std.Out, map[string]int{"moved": moved})
	}
	_, err = fmt.Fprintf(std.Out, "reminders moved: %d\n", moved)
	return err
}
