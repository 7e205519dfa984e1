package rollout

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/health"
)

// A rollout compares the nodes' builds twice: those that they would run, before it restarts any, and those that they run at its end.

// unevenError means that the nodes have not all got the build yet. It says nothing against that build.
type unevenError struct {
	nodes         []api.NodeReport
	installedHere bool // by the rollout itself
}

func (e *unevenError) Error() string {
	remedy := "install the build on every machine, and repeat this command"
	if e.installedHere {
		remedy = "this machine has the build now: run the same command on each of the others, and the last one deploys it"
	}
	return fmt.Sprintf("nothing was deployed, because the nodes would run different builds: %s\n%s; to deploy it only to some nodes, name them",
		health.DescribeBuilds(e.nodes), remedy)
}

// checkInstalled returns an error if planned nodes that belong together would run different builds.
func (r *run) checkInstalled(nodes []api.NodeReport, together func(a, b *api.NodeReport) bool) error {
	var next []api.NodeReport
	for _, n := range nodes {
		if d := r.plans[n.Name].Next; d != nil {
			n.Build, n.Contents, n.Kinds, n.Isolated = d.Build, d.Contents, nil, nil
			for _, k := range d.Kinds {
				n.Kinds = append(n.Kinds, k.Kind)
			}
			next = append(next, n)
		}
	}
	compareByNameIfOld(next)
	if mixed := health.Mixed(next, together); len(mixed) > 0 {
		return &unevenError{nodes: mixed}
	}
	return nil
}

// checkRunning returns an error if the fleet's hosts run different builds. It only reports those that were left out on purpose, and
// those that are down.
func (r *run) checkRunning(ctx context.Context) error {
	all, err := admin.GetCluster.Call(ctx, r.client, api.ClusterRequest{Rooms: 1})
	if err != nil {
		r.report.linef("warning: see limpet ps for whether all hosts run one build: %v", err)
		return nil
	}
	if absent := absentNodes(all); len(absent) > 0 && !r.undo {
		r.report.linef("warning: no response from %s, which may come back with another build", strings.Join(absent, ", "))
	}
	if mixed := health.Mixed(namedNodes(all.Hosts, r.fleet.names()), health.SameJob); len(mixed) > 0 {
		return fmt.Errorf("the hosts run different builds: %s\ninstall the build that you want on every machine, and run limpet rollout",
			health.DescribeBuilds(mixed))
	}
	if mixed := health.Mixed(slices.Concat(all.Hosts, all.Gateways), health.SameJob); len(mixed) > 0 {
		r.report.linef("the nodes run different builds: %s", health.DescribeBuilds(mixed))
	}
	return nil
}
