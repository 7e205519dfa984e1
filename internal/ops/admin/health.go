package admin

import (
	"context"
	"math"
	"os"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/sys/installation"
	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/node/undo"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/dispatch"
	"github.com/limpet-games/limpet/internal/ops/health"
)

// GetHealth reports the cluster's problems, with recommended actions.
var GetHealth = route(opshttp.RoleRead, "GET /v1/health",
	func(s *server, ctx context.Context, _ Nothing) (api.Health, error) { return s.health(ctx), nil })

// health collects the reports of all nodes and computes the verdict.
func (s *server) health(ctx context.Context) api.Health {
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	answers := dispatch.All(ctx, s.nodes(), func(n *directory.Node) (api.NodeReport, error) { return s.reportOf(ctx, n, 0) })
	verdict := health.Judge(answers, s.maintenanceProblems())
	if here := installation.Current(); here.Served { // a cluster may be operated with any program, which then names itself
		for _, all := range [][]api.Problem{verdict.Problems, verdict.Hints} {
			for i := range all {
				all[i].Do = here.Reword(health.AdviceUnderServe(all[i]))
			}
		}
	}
	return verdict
}

// maintenanceProblems returns one problem for each active maintenance.
func (n *Node) maintenanceProblems() (all []api.Problem) {
	if n.Access == nil {
		return nil
	}
	for _, m := range n.Access.Rules().Maintenance() {
		what := "all rooms"
		if m.Kind != "" {
			what = "rooms of kind " + m.Kind
		}
		if m.By != "" {
			what += ", by " + m.By
		}
		p := health.Maintenance.On("", what)
		p.Since = m.Since
		all = append(all, p)
	}
	return all
}

// newBuild returns the node's build if it has replaced another, with its start by the local clock.
func (n *Node) newBuild() *api.NewBuild {
	change, _ := n.Builds.Last()
	return newBuild(n.Cluster.Build(), change)
}

func newBuild(b daemon.Build, change undo.Change) *api.NewBuild {
	if !b.New || change.Undone { // an undo may go back more than one build
		return nil
	}
	underServe := os.Getenv(flags.ServeDataVariable) != "" // which keeps the previous build for its hosts
	return &api.NewBuild{Build: version.Program(), Previous: b.Previous, Since: b.Since, Restarted: b.Inferred && !underServe}
}

// reportUsage adds to a report what the node and its rooms use, and since when it has run its build.
func (n *Node) reportUsage(r *api.NodeReport) {
	b, u := n.Cluster.Build(), n.Pressure.Usage()
	r.BuildSince, r.PreviousBuild = n.Cluster.Mesh.Clock().At(b.Since).Truncate(time.Millisecond), b.Previous
	r.Usage = api.Usage{MemoryBytes: u.Memory, MemoryLimit: u.MemoryLimit, CPU: math.Round(u.CPU*10) / 10, Cores: u.Cores}
	if n.Costs != nil {
		r.Costs = health.ByKind(n.Costs)
	}
	if n.Calls != nil {
		r.Errors = new(int64)
		for _, c := range n.Calls.Read() {
			*r.Errors += c.Errors
		}
	}
}
