package admin

import (
	"context"

	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/api"
)

// AcceptLoss gives up the rooms that the store has lost, so that rooms of their names can be created again.
var AcceptLoss = relay(opshttp.RoleDestroy, "POST /v1/accept-loss",
	func(s *server, ctx context.Context, _ Nothing) (api.Relayed[api.LossAccepted], error) {
		return hostAcceptLoss.atAny(ctx, s, nil)
	})

var hostAcceptLoss = hostCall("accept_loss", plain(api.Host.AcceptLoss))
