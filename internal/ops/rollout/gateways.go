package rollout

import (
	"context"
	"errors"
	"fmt"

	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
)

// planGateways reports what each gateway would run and returns the gateways to restart. Without --restart, those are
// the ones that support a handover.
func (r *run) planGateways(ctx context.Context, gateways []api.NodeReport) []api.NodeReport {
	if r.restartGateway != nil {
		return gateways
	}
	var able []api.NodeReport
	for _, n := range gateways {
		s, err := r.planNode(ctx, n.Name)
		if err != nil {
			r.report.linef("%s is skipped: %v (use --restart COMMAND to restart its process)", n.Name, err)
			continue
		}
		r.report.Restart(n.Name, s)
		able = append(able, n)
	}
	return able
}

// rollGateway restarts a gateway, with the --restart command if there is one, and monitors it.
func (r *run) rollGateway(ctx context.Context, n api.NodeReport) error {
	if r.restartGateway != nil {
		return r.restartByCommand(ctx, n)
	}
	before, err := r.awaitServing(ctx, n.Name) // a host that has just restarted may not know it yet
	if err != nil {
		return err
	}
	_, err = r.rollInPlace(ctx, n.Name, before.NotReady) // a full gateway stays full
	return err
}

// restartByCommand runs the --restart command and waits until a new process has the gateway's name.
func (r *run) restartByCommand(ctx context.Context, n api.NodeReport) error {
	if err := r.restartGateway(ctx, n.Name); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, r.Within)
	defer cancel()
	var err error
	for range restartRetry.Attempts(ctx) {
		var all api.Overview
		all, err = admin.GetCluster.Call(ctx, r.client, api.ClusterRequest{Rooms: 1})
		for _, g := range all.Gateways {
			if g.Name == n.Name && g.Node != n.Node {
				r.report.linef("%s restarted, build %s", g.Name, g.Build)
				return wait(ctx, r.WatchFor)
			}
		}
	}
	return fmt.Errorf("gateway did not return within %s: %w", r.Within, errors.Join(err, ctx.Err()))
}
