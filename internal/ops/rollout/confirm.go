package rollout

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/health"
	"github.com/limpet-games/limpet/internal/ops/turn"
)

// Confirm makes the last rollout permanent: rooms are saved in the new state versions from now on.
func Confirm(ctx context.Context, c *Cluster, report Report) error {
	r := newRun(c, Policy{}, report)
	hosts, _, err := r.survey(ctx, c.Nodes)
	if err != nil {
		return err
	}
	var claims []api.RolloutClaim
	for _, n := range slices.Concat(r.cluster.Hosts, r.cluster.Gateways) {
		claims = append(claims, n.Rollout)
	}
	switch last := turn.Latest(claims); { // its build may yet have to go back
	case turn.IsLive(last):
		return turn.Busy(last.By)
	case turn.IsInterrupted(last):
		return errors.New("a rollout was interrupted: finish it first")
	}
	// A confirmation is cluster-wide, so it also concerns hosts that are not named, and those of other programs.
	concerned := func(a, b *api.NodeReport) bool { return a.Build != b.Build || health.SameJob(a, b) }
	if mixed := health.Mixed(r.cluster.Hosts, concerned); len(mixed) > 0 {
		return fmt.Errorf("the hosts run different builds: %s: finish the rollout first", health.DescribeBuilds(mixed))
	}
	return r.confirmAll(ctx, hosts)
}

// unconfirmed returns the kinds that some host still saves in an older state version.
func (r *run) unconfirmed(ctx context.Context, hosts []api.NodeReport) []string {
	open := map[string]bool{}
	for _, n := range hosts {
		s, err := r.state(ctx, n.Name)
		if err != nil {
			continue // it was healthy a moment ago
		}
		for _, k := range s.Unconfirmed {
			open[k] = true
		}
	}
	return slices.Sorted(maps.Keys(open))
}

// confirmAll makes the hosts save rooms in the new state versions. The confirmation is recorded in the store, so it
// also applies to hosts that are not contacted.
func (r *run) confirmAll(ctx context.Context, hosts []api.NodeReport) error {
	said := map[string]bool{}
	for _, n := range hosts {
		a, err := admin.Confirm.Call(ctx, r.client, api.HostName{Host: n.Name})
		if err != nil {
			return fmt.Errorf("confirm at %s: %w", n.Name, err)
		}
		for _, k := range a.Confirmed {
			said[k] = true
		}
	}
	if len(said) == 0 {
		r.report("nothing to confirm")
		return nil
	}
	r.report.linef("confirmed: %s; previous builds cannot load rooms saved in the new state versions",
		strings.Join(slices.Sorted(maps.Keys(said)), ", "))
	return nil
}
