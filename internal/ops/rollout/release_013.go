package rollout

import (
	"context"

	"github.com/limpet-games/limpet/internal/ops/api"
)

// planWithoutTrial repeats a plan that has failed, because a node of 0.13.0 rejects orders with a trial. It could not pass on
// the verdict either, so no node of this rollout gets one.
func (c *Cluster) planWithoutTrial(ctx context.Context, r *run, name string) (api.RestartState, error) {
	s, err := r.order(ctx, name, api.RestartOrder{DryRun: true})
	c.noTrials = err == nil
	return s, err
}
