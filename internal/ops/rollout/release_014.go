package rollout

import (
	"slices"

	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
)

// compareByNameIfOld removes the contents of all planned builds if one has none. A node of 0.14.0 does not pass on those of its
// next program, which may well be the same as the others'. The check at the rollout's end compares contents.
func compareByNameIfOld(next []api.NodeReport) {
	if slices.ContainsFunc(next, func(n api.NodeReport) bool { return n.Contents == version.Contents{} }) {
		for i := range next {
			next[i].Contents = version.Contents{}
		}
	}
}

// isUnknownToNode reports whether a claim has failed because the node has 0.14.0, as after a rollback to that.
func isUnknownToNode(err error) bool { return admin.IsNoRoute(err) }
