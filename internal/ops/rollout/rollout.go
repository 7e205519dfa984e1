package rollout

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/judge"
)

// The defaults of a Policy.
const (
	DefaultCanary = 90 * time.Second
	DefaultWithin = time.Minute
	DefaultWatch  = 5 * time.Second
)

// Policy holds the operator's choices.
type Policy struct {
	DryRun   bool // only report the plan
	Force    bool // proceed even if rooms lose data, kinds are dropped or a rollback becomes impossible
	Tolerate int  // rooms per host that may fail or lose state
	Accept   judge.Accepted

	Within   time.Duration // for a node to restart, and again to get ready
	WatchFor time.Duration // for which each node is monitored
	Canary   time.Duration // for which the first host is watched; 0 means no canary
	// ShortWhenQuiet shortens the canary's time alone if few players are connected.
	// The whole rollout still lasts for Canary.
	ShortWhenQuiet bool

	By string // where the rollout runs, for whoever finds it in progress
}

// A Fleet is a set of nodes with a way of keeping builds. It is a [*Cluster] or a [*Server], and serves for one call.
type Fleet interface {
	client() *admin.Client
	// names returns those of its nodes, or none if it is the whole cluster.
	names() []string
	// together reports whether two nodes must get the same build.
	together(a, b *api.NodeReport) bool
	// prepare does what precedes the plan, and returns the nodes to restart.
	prepare(context.Context, *run) (hosts, gateways []api.NodeReport, err error)
	// planNode asks a node what its restart would change.
	planNode(ctx context.Context, r *run, name string) (api.RestartState, error)
	// upgrade restarts a node in place with the new build.
	upgrade(ctx context.Context, r *run, name string, order api.RestartOrder) (api.RestartState, error)
	// conclude ends a rollout that has failed with an error, or else has restarted the nodes. It returns the error for the operator.
	conclude(ctx context.Context, r *run, restarted []api.NodeReport, err error) error
	undo(context.Context, *run) error
}

// run is the state of one rollout or rollback.
type run struct {
	Policy
	fleet  Fleet
	client *admin.Client
	report Report
	undo   bool                    // it is a rollback
	halted bool                    // the rollback follows a halt, so nothing is asked
	abort  context.CancelCauseFunc // interrupts a rollout; any goroutine may call it
	claim  *claim

	begun    bool // a node has been told to restart
	returned bool // hosts have gone back to their previous builds

	id             string
	began          time.Time
	rehearsed      bool                        // the stored rooms have been checked
	refusal        error                       // by that check; the plan may add to it
	obsolete       map[string][]string         // by kind, the names with which Kind.Obsolete would answer the findings about clients
	passed         []string                    // the IDs of the builds that hosts have rehearsed without a refusal
	restartGateway RestartFunc                 // nil if gateways restart in place
	cluster        api.Overview                // before it
	plans          map[string]api.RestartState // by node
	noted          []string                    // the keys of isNews
}

func newRun(f Fleet, p Policy, report Report) *run {
	return &run{Policy: p, fleet: f, client: f.client(), report: report, id: rand.Text(), began: time.Now(),
		plans: map[string]api.RestartState{}, obsolete: map[string][]string{}}
}

// Run rolls out a build. If the operator could accept what has halted it, [judge.Names] finds that in the error.
func Run(ctx context.Context, f Fleet, p Policy, report Report) error {
	r := newRun(f, p, report)
	return r.drive(ctx, func(ctx context.Context) error {
		restarted, err := r.roll(ctx)
		return f.conclude(ctx, r, restarted, err)
	})
}

// Undo returns the nodes to the build from before the last rollout, and spreads the rooms again. Unlike Run, it goes ahead
// while nodes are down, because the build may have crashed them.
func Undo(ctx context.Context, f Fleet, p Policy, report Report) error {
	r := newRun(f, p, report)
	r.undo = true
	return r.drive(ctx, func(ctx context.Context) error { return f.undo(ctx, r) })
}

// drive runs the steps of a rollout or a rollback while no other can run, and checks what they have left.
func (r *run) drive(ctx context.Context, steps func(context.Context) error) error {
	stepping, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	r.abort, r.claim = abort, newClaim(r.client, r.id, r.By, abort)
	if err := r.claim.take(ctx); err != nil {
		return err
	}
	release := r.claim.keep(ctx)
	err := steps(stepping)
	if lost := lostClaim(stepping); lost != nil {
		_ = release(false) // the other rollout has replaced the claim
		return lost
	}
	finished := !r.DryRun && ctx.Err() == nil && (r.begun || err == nil)
	if finished {
		r.settle(ctx)
		err = errors.Join(err, r.checkRunning(ctx))
	}
	if err := release(finished); err != nil {
		r.report.linef("warning: limpet ps may show this rollout as interrupted: %v", err)
	}
	return err
}

// roll reports the plan, then restarts the nodes one at a time.
func (r *run) roll(ctx context.Context) (restarted []api.NodeReport, err error) {
	hosts, gateways, err := r.fleet.prepare(ctx, r)
	if err == nil {
		err = r.plan(ctx, hosts)
	}
	if err := errors.Join(r.refusal, err); err != nil {
		return nil, r.withObsolete(err)
	}
	gateways = r.planGateways(ctx, gateways)
	if err := r.checkInstalled(slices.Concat(hosts, gateways), r.fleet.together); err != nil {
		return nil, err
	}
	if r.DryRun {
		return nil, nil
	}
	t := r.newTrial(ctx, hosts)
	for i, n := range hosts {
		if at, err := t.rollHost(ctx, n.Name); err != nil {
			return nil, &haltError{node: at, cause: err, done: i, of: len(hosts)}
		}
	}
	if at, err := t.finish(ctx); err != nil {
		return nil, &haltError{node: at, cause: err, done: len(hosts), of: len(hosts)}
	}
	if open := r.unconfirmed(ctx, hosts); len(open) > 0 {
		r.report.linef("rollback is possible: rooms of kind %s are saved in the previous state version until you run "+
			"limpet rollout --confirm", strings.Join(open, ", "))
	}
	for i, n := range gateways {
		if err := r.rollGateway(ctx, n); err != nil {
			return nil, &haltError{node: n.Name, cause: err, done: i, of: len(gateways)}
		}
	}
	t.reportHealth(ctx)
	return slices.Concat(hosts, gateways), nil
}

// haltError means that a rollout has stopped at a node, when some may have the new build.
type haltError struct {
	node     string
	cause    error
	done, of int // nodes of that role
}

func (e *haltError) Error() string { return fmt.Sprintf("halted at %s: %v", e.node, e.cause) }
func (e *haltError) Unwrap() error { return e.cause }

// isNews reports whether this is the rollout's first call with a key.
func (r *run) isNews(key string) bool {
	if slices.Contains(r.noted, key) {
		return false
	}
	r.noted = append(r.noted, key)
	return true
}

// wait returns after d, or with an error when ctx ends first.
func wait(ctx context.Context, d time.Duration) error {
	retry.Sleep(ctx, d)
	return ctx.Err()
}
