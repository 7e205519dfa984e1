package admin

import (
	"context"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/wire"
)

// Move migrates a live room to another host.
var Move = toNode(opshttp.RoleDrain, "POST /v1/move", hostMove, (*server).planMove)

var hostMove = hostCall("move", api.Host.Move)

// OrderMove has the host from migrate one of its rooms.
func OrderMove(ctx context.Context, c *daemon.Cluster, room wire.RoomID, from, to *directory.Node) error {
	_, err := hostMove.over(ctx, c, from, api.MoveOrder{Room: string(room), Node: string(to.ID), Addr: to.Link})
	return err
}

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
