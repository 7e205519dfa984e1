package health

import (
	"fmt"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/internal/base/cluster/certs"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/turn"
)

// This file compares the nodes' builds, for the verdict and for rollouts.

// checkRollout reports a rollout that is running or was interrupted, or else nodes that run different builds.
func (j *verdict) checkRollout() {
	var nodes []api.NodeReport
	var claims []api.RolloutClaim
	for _, n := range j.reporting {
		nodes, claims = append(nodes, *n.report), append(claims, n.report.Rollout)
	}
	claim, mixed := turn.Latest(claims), Mixed(nodes, SameJob)
	add := func(c *Condition, detail string) {
		p := c.On("", detail)
		for _, n := range mixed {
			p.Nodes = append(p.Nodes, n.Name)
		}
		j.add(p)
	}
	switch {
	case turn.IsLive(claim):
		j.add(RolloutRunning.On("", claim.By))
	case turn.IsInterrupted(claim):
		add(RolloutInterrupted, DescribeBuilds(mixed))
	case len(mixed) > 0:
		add(BuildsDiffer, DescribeBuilds(mixed))
	}
}

// SameJob reports whether two nodes are meant to run one build. Gateways are, and so are hosts that serve the same kinds. Hosts that
// share only some kinds are too, because a build may add one, unless they run different programs.
func SameJob(a, b *api.NodeReport) bool {
	ours, theirs := kindsOf(a), kindsOf(b)
	shareAKind := slices.ContainsFunc(ours, func(kind string) bool { return slices.Contains(theirs, kind) })
	return a.Role == b.Role && (slices.Equal(ours, theirs) || (shareAKind && SameProgram(a, b)))
}

// SameProgram reports whether two nodes run the same main package, as far as that is known.
func SameProgram(a, b *api.NodeReport) bool {
	return a.Contents.Main == b.Contents.Main || a.Contents.Main == "" || b.Contents.Main == ""
}

func kindsOf(n *api.NodeReport) []string {
	kinds := slices.Clone(n.Kinds)
	for _, child := range n.Isolated {
		kinds = append(kinds, child.Kind)
	}
	slices.Sort(kinds)
	return slices.Compact(kinds)
}

// sameBuild compares contents. On one platform the name is part of them, and it is all that there is if they are unknown.
func sameBuild(a, b *api.NodeReport) bool {
	return a.Contents.Same(b.Contents) && (a.Build == b.Build || a.Contents.Platform != b.Contents.Platform)
}

// Mixed returns the nodes that run another build than one with which they belong together. The processes of isolated kinds have
// their hosts' builds, and are left out.
func Mixed(nodes []api.NodeReport, together func(a, b *api.NodeReport) bool) (mixed []api.NodeReport) {
	isChild := func(n *api.NodeReport) bool { return strings.Contains(n.Name, certs.Part) }
	for i := range nodes {
		for k := range nodes {
			if a, b := &nodes[i], &nodes[k]; !sameBuild(a, b) && !isChild(a) && !isChild(b) && together(a, b) {
				mixed = append(mixed, *a)
				break
			}
		}
	}
	return mixed
}

// DescribeBuilds says which nodes have which build, as in "build v2 on host-1, host-2; build v1 on host-3".
func DescribeBuilds(nodes []api.NodeReport) string {
	var builds []*api.NodeReport // the first node with each
	var names [][]string
	for i := range nodes {
		n := &nodes[i]
		at := slices.IndexFunc(builds, func(first *api.NodeReport) bool { return sameBuild(first, n) })
		if at < 0 {
			at, builds, names = len(builds), append(builds, n), append(names, nil)
		}
		names[at] = append(names[at], n.Name)
	}
	var parts []string
	for i, b := range builds {
		name := b.Build
		if b.Contents.File != "" && slices.ContainsFunc(builds, func(other *api.NodeReport) bool { return other != b && other.Build == name }) {
			name += fmt.Sprintf(" (file %.8s)", b.Contents.File)
		}
		parts = append(parts, fmt.Sprintf("build %s on %s", name, strings.Join(names[i], ", ")))
	}
	return strings.Join(parts, "; ")
}
