package admin

import (
	"context"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/api"
)

// Move migrates a live room to another host.
var Move = toNode(opshttp.RoleDrain, "POST /v1/move", hostMove, (*server).planMove)

var hostMove = hostCall("move", api.Host.Move)

func (s *server) planMove(ctx context.Context, q api.MoveRequest) (from *directory.Node, o api.MoveOrder, err error) {
	if err := checkRoom(q.Room); err != nil {
		return nil, o, err
	}
	to, err := s.host(q.To)
	if err != nil {
		return nil, o, err
	}
	from, _, err = s.hostOf(ctx, q.Room)
	return from, api.MoveOrder{Room: q.Room, Node: string(to.ID), Addr: to.Link}, err
}
