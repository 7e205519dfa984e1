package cli

import (
	"context"
	"slices"

	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/health"
)

// HandlerErrors describes the errors that the game's handlers have recently returned, whose texts players do not receive.
// It returns nil unless the gateway belongs to the cluster on this machine, and that responds.
func (s Streams) HandlerErrors(ctx context.Context, gateway string) (all []string) {
	for _, data := range []string{variable("data"), ""} {
		local, err := s.program.local(data)
		if err != nil || !slices.Contains(local.Gateways, gateway) {
			continue
		}
		o := opsFlags{tokenFile: local.TokenFile}
		if o.URLs, o.Timeout = local.Ops, identifyTimeout; o.readToken() != nil {
			return nil
		}
		h, _ := admin.GetHealth.Call(ctx, &o.Client, admin.Nothing{}) // the caller reports the errors, if not their causes
		for _, p := range slices.Concat(h.Problems, h.Hints) {
			if p.Code == health.HandlersFail.Code || p.Code == health.HandlerErrors.Code {
				all = append(all, p.Detail)
			}
		}
		return all
	}
	return nil
}
