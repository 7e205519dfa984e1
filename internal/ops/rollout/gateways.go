package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/limpet-games/limpet/internal/node/daemon"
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
	before, err := r.state(ctx, n.Name)
	if err != nil {
		return err
	}
	_, err = r.rollInPlace(ctx, n.Name, before.NotReady) // a full gateway stays full
	return err
}

// restartByCommand runs the --restart command and waits until a new process has the gateway's name.
func (r *run) restartByCommand(ctx context.Context, n api.NodeReport) error {
	before, err := admin.GetCluster.Call(ctx, r.client, api.ClusterRequest{Rooms: 1})
	if err != nil {
		return fmt.Errorf("list gateways: %w", err)
	}
	if err := r.restartGateway(ctx, n.Name); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, r.Within)
	defer cancel()
	for range restartRetry.Attempts(ctx) {
		var all api.Overview
		all, err = admin.GetCluster.Call(ctx, r.client, api.ClusterRequest{Rooms: 1})
		for _, g := range all.Gateways {
			if replaces(g, n, before.Gateways) {
				r.report.linef("%s restarted, build %s", g.Name, g.Build)
				return wait(ctx, r.WatchFor)
			}
		}
	}
	return fmt.Errorf("gateway did not return within %s: %w", r.Within, errors.Join(err, ctx.Err()))
}

// replaces reports whether a gateway is the successor of old. Without --name, earlier releases call a gateway by its
// machine's name alone, so the name may change in either direction.
func replaces(g, old api.NodeReport, before []api.NodeReport) bool {
	if g.Name == old.Name {
		return g.Node != old.Node
	}
	renamed := g.Name == daemon.GatewayName(old.Name) || old.Name == daemon.GatewayName(g.Name)
	return renamed && !slices.ContainsFunc(before, func(b api.NodeReport) bool { return b.Node == g.Node })
}
