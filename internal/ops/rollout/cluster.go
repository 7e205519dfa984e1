package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/health"
)

// Cluster is a Fleet whose nodes each have an installed program, which the operator replaces, and keep their previous one.
type Cluster struct {
	Admin *admin.Client
	Nodes []string // names; empty means all
	// RestartGateway, if it is set, takes the place of the gateways' restarts in place.
	RestartGateway RestartFunc

	// OneProgram says that hosts and gateways run the same executable, as they do where install has set them up.
	OneProgram bool
	// Install, if it is set, installs the build on this machine once no other rollout runs. restore takes that back.
	Install func() (restore func() error, err error)
	// Reload deploys only a build that is new: one that a node does not run yet, and from which none has returned. It is for
	// systemctl reload, which the renewal of a certificate runs too.
	Reload bool

	restore    func() error // from Install; may be nil
	rolledBack bool         // after a halt, no node has kept the build
	onTrial    []string     // the nodes that await a verdict
}

// A RestartFunc ends a node's process, and starts the installed program.
type RestartFunc func(ctx context.Context, node string) error

func (c *Cluster) client() *admin.Client { return c.Admin }

func (c *Cluster) names() []string { return c.Nodes }

func (c *Cluster) together(a, b *api.NodeReport) bool {
	return health.SameJob(a, b) || (c.OneProgram && health.SameProgram(a, b))
}

func (c *Cluster) prepare(ctx context.Context, r *run) (hosts, gateways []api.NodeReport, err error) {
	r.restartGateway = c.RestartGateway
	hosts, gateways, err = r.survey(ctx, c.Nodes)
	switch {
	case err != nil:
	case c.Install != nil:
		c.restore, err = c.Install()
	case c.Reload:
		err = c.checkReload(ctx, r, slices.Concat(hosts, gateways))
	}
	return hosts, gateways, err
}

// errRunning ends a reload that has nothing to deploy.
var errRunning = errors.New("the installed build is already running")

// checkReload returns an error unless the installed build is new. The plan reports a node that fails.
func (c *Cluster) checkReload(ctx context.Context, r *run, nodes []api.NodeReport) error {
	result := errRunning
	for _, n := range nodes {
		switch plan, err := c.planNode(ctx, r, n.Name); {
		case plan.RolledBack:
			return fmt.Errorf("build %s was rolled back, so it is not deployed: replace it or, to deploy it again, run limpet rollout", plan.Next.Build)
		case err != nil || isUntried(plan):
			result = nil
		}
	}
	if result != nil && len(health.Mixed(nodes, c.together)) > 0 {
		return nil // the plan refuses that
	}
	return result
}

func (c *Cluster) planNode(ctx context.Context, r *run, name string) (api.RestartState, error) {
	return r.order(ctx, name, api.RestartOrder{DryRun: true, Undo: r.undo, Trial: !r.undo})
}

func (c *Cluster) upgrade(ctx context.Context, r *run, name string, order api.RestartOrder) (api.RestartState, error) {
	plan := r.plans[name]
	order.Trial = !plan.Irreversible
	// The build of an unfinished rollout is no build to go back to.
	if last := plan.Change; changes(plan) && last != nil && !last.Undone && last.From != last.To {
		peers := r.cluster.Hosts
		if len(namedNodes(peers, []string{name})) == 0 {
			peers = r.cluster.Gateways
		}
		order.KeepOlder = slices.ContainsFunc(peers, func(n api.NodeReport) bool { return n.Build == last.From })
	}
	s, err := r.restart(ctx, name, order)
	if err == nil && s.Change != nil && s.Change.OnTrial {
		c.onTrial = append(c.onTrial, name)
	}
	return s, err
}

// conclude leaves the build installed only if nodes run it, or if it waits for the other machines to get it.
func (c *Cluster) conclude(ctx context.Context, r *run, restarted []api.NodeReport, err error) error {
	if errors.Is(err, errRunning) {
		r.report(err.Error())
		return nil
	}
	if !r.DryRun && ctx.Err() == nil {
		err = c.judge(ctx, r, restarted, err)
	}
	uneven, isUneven := errors.AsType[*unevenError](err)
	isNeeded := !r.DryRun && (isUneven || err == nil || (r.begun && !c.rolledBack))
	switch {
	case c.restore == nil || lostClaim(ctx) != nil:
	case !isNeeded:
		err = errors.Join(err, c.restore())
	case isUneven:
		uneven.installedHere = true
	}
	return err
}

// judge gives the nodes their verdicts, and rolls them back after a halt.
func (c *Cluster) judge(ctx context.Context, r *run, restarted []api.NodeReport, err error) error {
	if err := r.claim.renew(ctx); err != nil {
		return err
	}
	if err == nil {
		err = c.pass(ctx, r)
	}
	if err == nil {
		r.report.linef("rolled out: %s", nodeNames(restarted))
		return nil
	}
	c.refuseInstalled(ctx, r) // first, so that no crash during the rollback starts that build
	halt, halted := errors.AsType[*haltError](err)
	if !halted {
		return err
	}
	err = fmt.Errorf("halted at %s, after %d of %d nodes: %w", halt.node, halt.done, halt.of, halt.cause)
	r.report.linef("halted at %s: rolling back", halt.node)
	r.undo, r.halted = true, true
	stuck := c.undo(ctx, r)
	c.rolledBack = stuck == nil
	return errors.Join(err, stuck)
}

// pass ends the nodes' trials.
func (c *Cluster) pass(ctx context.Context, r *run) error {
	for _, name := range c.onTrial {
		_, err := r.awaitServing(ctx, name)
		if err == nil {
			_, err = admin.Verdict.Call(ctx, r.client, api.VerdictRequest{Host: name, Verdict: api.Verdict{Passed: true}})
		}
		if err != nil {
			return &haltError{node: name, cause: err, done: len(c.onTrial), of: len(c.onTrial)}
		}
	}
	return nil
}

// refuseInstalled keeps the installed build from starting on the nodes that do not run it.
func (c *Cluster) refuseInstalled(ctx context.Context, r *run) {
	if len(r.plans) == 0 { // no build was judged
		return
	}
	var unsafe []api.NodeReport
	for _, n := range namedNodes(slices.Concat(r.cluster.Hosts, r.cluster.Gateways), c.Nodes) {
		if _, err := admin.Verdict.Call(ctx, r.client, api.VerdictRequest{Host: n.Name}); err != nil {
			unsafe = append(unsafe, n)
		}
	}
	if len(unsafe) > 0 {
		r.report.linef("warning: the next start of %s may run the installed build: replace it", nodeNames(unsafe))
	}
}
