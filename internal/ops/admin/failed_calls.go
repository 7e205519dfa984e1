package admin

import (
	"context"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/dispatch"
	"github.com/limpet-games/limpet/wire"
)

// Routes for a room's failed calls. They start the room if it is only stored.
var (
	GetFailedCalls = toNode(opshttp.RoleRead, "GET /v1/failed", hostCall("failed_calls", api.Host.FailedCalls), (*server).hostWithCalls)
	RetryCalls     = toNode(opshttp.RoleDrain, "POST /v1/failed/retry", hostCall("retry_calls", api.Host.RetryCalls), (*server).hostWithCalls)
	DiscardCalls   = toNode(opshttp.RoleDestroy, "POST /v1/failed/discard", hostCall("discard_calls", api.Host.DiscardCalls), (*server).hostWithCalls)
)

func (s *server) hostWithCalls(ctx context.Context, o api.CallsOrder) (*directory.Node, api.CallsOrder, error) {
	if err := checkRoom(o.Room); err != nil {
		return nil, o, err
	}
	n, _, err := s.hostOf(ctx, o.Room)
	if !dispatch.IsNoRoom(err) || s.Rooms == nil {
		return n, o, err
	}
	find := directory.Request{Room: wire.RoomID(o.Room), Mode: wire.ModeJoin}
	for range 2 { // the first location may be that of an instance that has unloaded
		at, failed := s.Rooms.Resolve(ctx, find)
		if failed != nil {
			return nil, o, failed
		}
		if n, _, err = s.hostOf(ctx, o.Room); !dispatch.IsNoRoom(err) {
			break
		}
		s.Rooms.Forget(at.Room, at.Epoch)
		find.After = at.Epoch
	}
	return n, o, err
}
