package cli

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/rollout"
)

type restartFlags struct {
	opsFlags
	dryRun, force bool
	within        time.Duration
}

func (o *restartFlags) flags() *flags.Set {
	f := flags.New("limpet restart", "Restarts a node in place (handover), loading the current binary. A host's players stay connected, "+
		"and a gateway's reconnect automatically.")
	f.Operands("NODE", 1, 1)
	o.register(f)
	f.Bool(&o.dryRun, "dry-run", "print the new build and the kinds it drops")
	f.Bool(&o.force, "force", "restart even if kinds are dropped; their rooms are saved, and unavailable until a host serves them")
	f.Duration(&o.within, "within", time.Minute, time.Second, time.Hour, "restart timeout per node")
	return f
}

func runRestart(ctx context.Context, args []string, std Streams) int {
	var o restartFlags
	f := o.flags()
	if status, ok := o.parse(f, args, std); !ok {
		return status
	}
	noteEnv(f, "force", o.force && !o.dryRun, "the node restarts even if the new build drops kinds")
	name := f.Args()[0]
	s, err := o.run(ctx, name)
	if err == nil {
		err = o.say(std.Out, s, func() error { printLines(std.Advice()).Restart(name, s); return nil })
	}
	if err == nil && !o.dryRun {
		_, err = rollout.Losses(s)
	}
	return std.Status("restart", err)
}

// run restarts the node and waits until it is back.
func (o *restartFlags) run(ctx context.Context, name string) (api.RestartState, error) {
	return rollout.Restart(ctx, &o.Client, name, rollout.Policy{DryRun: o.dryRun, Force: o.force, Within: o.within})
}

// Reloader returns the function with which limpet dev hot-reloads a host of the local cluster with that data
// directory. It forces the restart, because the developer may have removed a kind on purpose.
func (p *Program) Reloader(data string) func(ctx context.Context, name string) error {
	return func(ctx context.Context, name string) error {
		o := restartFlags{opsFlags: opsFlags{data: data, program: p}, force: true, within: time.Minute}
		if err := o.findNodes(); err != nil {
			return err
		}
		_, err := o.run(ctx, name) // losses appear in the host's log, and so on the terminal
		return err
	}
}

// printLines returns a function that prints each line of a procedure's progress.
func printLines(out io.Writer) rollout.Report {
	return func(line string) { fmt.Fprintln(out, line) }
}
