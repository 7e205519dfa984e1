package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/process"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/rollout"
)

// rolloutFlags are the flags of limpet rollout.
type rolloutFlags struct {
	opsFlags
	rollout.Policy
	confirm, undo bool
	command       string
}

func (o *rolloutFlags) flags() *flags.Set {
	f := flags.New("limpet rollout", "Deploys a build while people play: this executable, or FILE. A cluster needs it installed on every "+
		"machine, and restarts its hosts and then its gateways in place. Exits with status 1 if another rollout is running, if hosts "+
		"would be left with different builds, if the build would break stored rooms or lose data, or if it fails on a host; the "+
		"previous build then keeps running.")
	f.Operands("[FILE | NODE...]", 0, 1024)
	o.register(f)
	f.Bool(&o.DryRun, "dry-run", "check the build, print its changes, and deploy nothing")
	f.Bool(&o.Force, "force", "proceed even if rooms lose stored data, rollback is impossible or kinds are dropped (see restart --force)")
	f.Bool(&o.confirm, "confirm", "finalize the last rollout: rooms are saved in the new state versions, which previous builds "+
		"cannot read")
	f.Bool(&o.undo, "undo", "return to the build from before the last rollout")
	f.String(&o.command, "restart", "", "COMMAND", "shell command that restarts gateway {node}, whose players resume elsewhere; "+
		"otherwise gateways that cannot restart in place are skipped")
	f.Duration(&o.Within, "within", rollout.DefaultWithin, time.Second, time.Hour, "restart timeout per node")
	f.Duration(&o.WatchFor, "watch-for", rollout.DefaultWatch, 0, time.Hour,
		"time to monitor each node before continuing")
	f.Duration(&o.Canary, "canary", rollout.DefaultCanary, 0, 24*time.Hour, "time to watch the first host for crashes, panics, errors "+
		"and lag; 0 disables; follows --watch-for if only that is set")
	AcceptFlag(f, &o.Accept)
	f.Int(&o.Tolerate, "tolerate", 0, 0, 1_000_000, "rooms per host that may fail or lose state before halting")
	return f
}

func runRollout(ctx context.Context, args []string, std Streams) int {
	var o rolloutFlags
	f := o.flags()
	if status, ok := o.parse(f, args, std); !ok {
		return status
	}
	noteEnv(f, "confirm", o.confirm, "the last rollout is made permanent, and no node restarts")
	noteEnv(f, "force", o.Force && !o.confirm, "the rollout proceeds even if it drops kinds or cannot be rolled back")
	noteEnv(f, "accept", len(o.Accept) > 0, "those findings do not halt the rollout")
	if o.confirm && o.DryRun {
		return f.Bad(errors.New("--confirm cannot be combined with --dry-run"))
	}
	if o.undo && (o.confirm || o.command != "") {
		return f.Bad(errors.New("--undo cannot be combined with --confirm or --restart"))
	}
	noteEnv(f, "undo", o.undo, "the last rollout is undone")
	if !f.IsSet("canary") && f.IsSet("watch-for") {
		o.Canary = o.WatchFor
	}
	o.ShortWhenQuiet = !f.IsSet("canary") && !f.IsSet("watch-for")
	if o.confirm {
		return std.Status("rollout", rollout.Confirm(ctx, o.cluster(f.Args()), printLines(std.Advice())))
	}
	signal.Ignore(syscall.SIGHUP, syscall.SIGPIPE) // finish, even if the SSH session ends
	o.By = "started on " + flags.HostName()
	c := o.cluster(f.Args())
	order := RolloutOrder{Policy: o.Policy, Undo: o.undo, Data: o.data, Args: args, Cluster: c, Run: func() error { return o.runInCluster(ctx, c, std) }}
	if o.isLocal && o.program.Rollout != nil {
		if installed, err := o.program.Rollout(ctx, order, std); installed {
			return std.Status("rollout", err)
		}
	}
	return std.Status("rollout", AdviseAccept(order.Run(), append([]string{"limpet", "rollout"}, args...)...))
}

// RolloutOrder is a rollout command for the game on this machine.
type RolloutOrder struct {
	rollout.Policy
	Undo bool
	Data string
	Args []string // as they were typed

	// Run executes the order on Cluster, whose Nodes are the operands at first.
	Cluster *rollout.Cluster
	Run     func() error
}

func (o *rolloutFlags) runInCluster(ctx context.Context, c *rollout.Cluster, std Streams) error {
	run, advice := rollout.Run, "limpet rollout: interrupted; nodes may run different builds\nto continue, repeat the command"
	if o.undo {
		run = rollout.Undo
	} else {
		advice += "; if a node has the new build (see limpet ps), limpet rollout --undo rolls it back"
	}
	if o.DryRun {
		advice = "limpet rollout: interrupted"
	}
	ctx, stop := adviseOnInterrupt(ctx, std.Err, std.program.reword(advice))
	defer stop()
	return run(ctx, c, o.Policy, printLines(std.Advice()))
}

func (o *rolloutFlags) cluster(nodes []string) *rollout.Cluster {
	c := &rollout.Cluster{Admin: &o.Client, Nodes: nodes}
	if o.command != "" {
		c.RestartGateway = o.runCommand
	}
	return c
}

// runCommand runs the command of --restart for a gateway.
func (o *rolloutFlags) runCommand(ctx context.Context, node string) error {
	cmd := process.Shell(ctx, strings.ReplaceAll(o.command, "{node}", node))
	cmd.Env = append(os.Environ(), "LIMPET_NODE="+node)
	if said, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("restart command: %w: %.300s", err, said)
	}
	return nil
}
