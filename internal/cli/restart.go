package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"reflect"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/reason"
	"github.com/limpet-games/limpet/internal/sys/retry"
)

type restartFlags struct {
	opsFlags
	dryRun, force bool
	within        time.Duration
}

func (o *restartFlags) flags() *flags.Set {
	f := flags.New("limpet restart", "Restarts a node in place (handover), loading the current binary. Players stay connected, "+
		"except where the gateway terminates TLS: those reconnect automatically.")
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
		err = o.say(std.Out, s, func() error { printRestart(std.Out, name, s); return nil })
	}
	if err == nil && !o.dryRun {
		_, err = losses(s)
	}
	return std.Status("restart", err)
}

// run restarts the node and waits until it is back.
func (o *restartFlags) run(ctx context.Context, name string) (api.RestartState, error) {
	return o.restart(ctx, name, api.RestartOrder{DryRun: o.dryRun, Force: o.force})
}

func (o *restartFlags) restart(ctx context.Context, name string, order api.RestartOrder) (api.RestartState, error) {
	before, err := o.state(ctx, name)
	if err != nil {
		return before, err
	}
	s, err := o.order(ctx, name, order)
	if err != nil || order.DryRun {
		return s, err
	}
	return o.await(ctx, name, before)
}

func (o *restartFlags) order(ctx context.Context, name string, order api.RestartOrder) (api.RestartState, error) {
	s, err := admin.Restart.Call(ctx, &o.Client, api.RestartRequest{Host: name, RestartOrder: order})
	switch plain := (api.RestartOrder{DryRun: order.DryRun, Force: order.Force}); {
	case reason.Of(err) != reason.UnknownField || reflect.DeepEqual(order, plain):
	case order.Accept != nil || order.RollsBack: // a node of release 0.10.0 knows the other fields
		order.Accept, order.RollsBack = nil, false
		return o.order(ctx, name, order)
	case order.Undo:
		err = errors.New("the contacted node runs an older build that cannot undo a rollout: choose a newer node with --ops")
	default:
		return o.order(ctx, name, plain)
	}
	return s, ofOlder(err, name)
}

func (o *restartFlags) state(ctx context.Context, name string) (api.RestartState, error) {
	s, err := admin.GetRestart.Call(ctx, &o.Client, api.HostName{Host: name})
	return s, ofOlder(err, name)
}

// ofOlder adds a hint to the error from a node of 0.7.0, which looks up the name only among hosts.
func ofOlder(err error, name string) error {
	if reason.RestartsOnlyHosts(err, name) {
		return fmt.Errorf("%w (the contacted node runs an older build that restarts only hosts: choose a newer node with --ops)", err)
	}
	return err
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

const restartPoll = 50 * time.Millisecond

// restartRetry retries at a constant rate while a node restarts: backing off would delay hot reloads and rollouts.
var restartRetry = retry.Backoff{Initial: restartPoll, Max: restartPoll}

// await polls until the node has restarted.
func (o *restartFlags) await(ctx context.Context, name string, before api.RestartState) (s api.RestartState, err error) {
	ctx, cancel := context.WithTimeout(ctx, o.within)
	defer cancel()
	for range restartRetry.Attempts(ctx) {
		s, err = o.state(ctx, name)
		if err == nil && s.State == "serving" && again(before, s) {
			return s, nil
		}
		if err == nil && s.Failed != "" {
			return s, fmt.Errorf("%s did not restart and is still running: %s", name, s.Failed)
		}
	}
	return s, fmt.Errorf("%s did not return within %s: %w", name, o.within, errors.Join(err, ctx.Err()))
}

// again reports whether the node restarted between two states.
func again(before, after api.RestartState) bool {
	restarts := func(s api.RestartState) int {
		switch {
		case s.Last != nil:
			return s.Last.Restarts
		case s.Players != nil:
			return s.Players.Restarts
		}
		return 0
	}
	return after.Node != before.Node || restarts(after) > restarts(before)
}

// losses returns the number of rooms that lost state in a restart, and an error that describes the loss. It returns
// math.MaxInt if the whole handover failed.
func losses(s api.RestartState) (rooms int, err error) {
	l := s.Last
	switch {
	case s.Players != nil && s.Players.Error != "":
		return math.MaxInt, errors.New("player connections were lost; clients reconnect automatically: " +
			s.Players.Error)
	case s.Players != nil:
		return 0, nil
	case l == nil:
		return math.MaxInt, errors.New("the process exited during the handover and was restarted: clients reconnect " +
			"automatically, and its rooms resume from their last checkpoints")
	}
	var all []string
	if l.Rewound > 0 {
		all = append(all, fmt.Sprintf("%d rooms rolled back to an earlier checkpoint", l.Rewound))
	}
	if l.Lost > 0 {
		all = append(all, fmt.Sprintf("%d rooms were lost", l.Lost))
	}
	if all == nil {
		return 0, nil
	}
	return l.Rewound + l.Lost, errors.New(strings.Join(all, ", ") + " (see the host's log)")
}

func printRestart(w io.Writer, name string, s api.RestartState) {
	if s.Next != nil {
		fmt.Fprintf(w, "%s runs build %s and would run %s\n", name, s.Build, s.Next.Build)
		if s.Spare > 0 {
			fmt.Fprintf(w, "shared memory is too small for about %d rooms, which would be reloaded from the store\n",
				s.Spare)
		}
		if len(s.Gone) > 0 {
			fmt.Fprintf(w, "the new build no longer serves: %s\n", strings.Join(s.Gone, ", "))
		}
		return
	}
	fmt.Fprintf(w, "%s restarted, build %s\n", name, s.Build)
	if p := s.Players; p != nil {
		fmt.Fprintf(w, "%s handed over with a pause of %.0f ms, %d asked to resume\n", counted(p.Connections, "connection"),
			p.PauseMS, p.Resumed)
	}
	l := s.Last
	if l == nil {
		return
	}
	fmt.Fprintf(w, "%d rooms in %.0f ms: %d through shared memory (%.1f MiB), %d from the store, %d live elsewhere or ended\n",
		l.Rooms, l.TotalMS, l.Shared, float64(l.Bytes)/(1<<20), l.Stored, l.Other)
	if l.Error != "" {
		fmt.Fprintf(w, "shared memory was not used: %s\n", l.Error)
	}
}
