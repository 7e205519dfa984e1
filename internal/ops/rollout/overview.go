package rollout

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/base/cluster/certs"
	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
)

// clusterTimeout is how long to wait for all nodes to respond. A node that has just crashed or restarted may still be
// listed under its previous process.
const clusterTimeout = 10 * time.Second

// wholeCluster returns the cluster overview once all nodes respond.
func (r *run) wholeCluster(ctx context.Context) (api.Overview, error) {
	late := time.Now().Add(clusterTimeout)
	for range restartRetry.Attempts(ctx) {
		all, err := admin.GetCluster.Call(ctx, r.client, api.ClusterRequest{Rooms: 1})
		if err != nil || len(all.Missing) == 0 {
			return all, err
		}
		if time.Now().After(late) {
			return all, fmt.Errorf("%d nodes do not respond, including %s: retry when all nodes respond", len(all.Missing),
				all.Missing[0].Node)
		}
	}
	return api.Overview{}, ctx.Err()
}

// survey records the cluster's overview, and returns the named nodes, or all if there are no names.
func (r *run) survey(ctx context.Context, names []string) (hosts, gateways []api.NodeReport, err error) {
	if r.cluster, err = r.wholeCluster(ctx); err != nil {
		return nil, nil, err
	}
	hosts, gateways = namedNodes(r.cluster.Hosts, names), namedNodes(r.cluster.Gateways, names)
	if len(names) > 0 && len(hosts)+len(gateways) != len(names) {
		return nil, nil, noSuchNodes(names, r.cluster)
	}
	return hosts, gateways, nil
}

func nodeNames(all []api.NodeReport) string {
	names := make([]string, len(all))
	for i, n := range all {
		names[i] = n.Name
	}
	return cmp.Or(strings.Join(names, ", "), "nothing")
}

func noSuchNodes(names []string, all api.Overview) error {
	var there []string
	for _, n := range slices.Concat(all.Hosts, all.Gateways) {
		there = append(there, n.Name)
	}
	wrong := slices.DeleteFunc(slices.Clone(names), func(n string) bool { return slices.Contains(there, n) })
	if len(wrong) == 0 {
		return fmt.Errorf("%s: duplicate node name", strings.Join(names, ", "))
	}
	return fmt.Errorf("no node %s; available nodes: %s", strings.Join(wrong, ", "), strings.Join(there, ", "))
}

// hostOf returns the name of the host to which a node belongs, which may be the process of an isolated kind.
func hostOf(name string) string { host, _, _ := strings.Cut(name, certs.Part); return host }

// isIsolated reports whether a node is the process of an isolated kind.
func isIsolated(name string) bool { return strings.Contains(name, certs.Part) }

func namedNodes(all []api.NodeReport, names []string) []api.NodeReport {
	var some []api.NodeReport
	for _, n := range all {
		if len(names) == 0 && !isIsolated(n.Name) { // isolated kinds restart with their hosts
			some = append(some, n)
		}
		for _, name := range names {
			if n.Name == name {
				some = append(some, n)
			}
		}
	}
	return some
}

// nameOf returns the NAME of a node ID NAME#BOOT.
func nameOf(node string) string { name, _, _ := strings.Cut(node, "#"); return name }
