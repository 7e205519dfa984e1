package admin

import (
	"context"
	"net/http"

	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/turn"
	"github.com/limpet-games/limpet/wire"
)

// ClaimRollout takes, renews or releases a rollout's claim on all nodes, and returns the cluster's latest claim. The history
// omits it, because renewals would crowd out everything else.
var ClaimRollout = serve[api.RolloutClaim, api.RolloutClaim](opshttp.RoleDrain, "POST /v1/rollout", func(s *server) http.Handler {
	return jsonHandler(func(r *http.Request) (any, error) {
		var c api.RolloutClaim
		if err := readRequest(r, &c); err != nil {
			return nil, err
		}
		if c.ID == "" || len(c.ID)+len(c.By) > maxClaimText || c.Term < 0 {
			return nil, wire.Refuse(wire.CodeBadRequest, "a claim needs a short id and by, and a term that is not negative")
		}
		if had := s.rollout.Claim(); had.ID == c.ID && had.Term == c.Term && !c.Released {
			opshttp.AuditAsRenewal(r.Context())
		}
		return turn.Place(c, func(c api.RolloutClaim) []api.RolloutClaim { return s.offerClaim(r.Context(), c) }), nil
	})
})

// maxClaimText bounds what a claim adds to each node's report, in bytes.
const maxClaimText = 512

var nodeClaim = readCall("rollout_claim", func(s *server, _ context.Context, c api.RolloutClaim) (api.RolloutClaim, error) {
	return s.rollout.Offer(c), nil
})

// offerClaim leaves out the nodes that do not respond, which a rollback must not wait for. They get the next renewal.
func (s *server) offerClaim(ctx context.Context, c api.RolloutClaim) (claims []api.RolloutClaim) {
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	for _, a := range atAll(ctx, s, nodeClaim, s.nodes(), c) {
		if a.Err == nil {
			claims = append(claims, a.Value.V)
		}
	}
	return claims
}
