package gatewayd

import (
	"context"

	"github.com/limpet-games/limpet/gateway"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/wire"
)

// locateWith returns a function that reports where a gateway's members of a room are attached.
func locateWith(g *gateway.Gateway) func(context.Context, wire.RoomID) api.Whereabouts {
	return func(_ context.Context, room wire.RoomID) (w api.Whereabouts) {
		at, ok := g.Where(room)
		if ok && at.Members > 0 {
			w.Attached = &api.Location{Node: at.At.Node, Epoch: at.At.Epoch}
		}
		w.Finding = ok && at.Finding
		return w
	}
}
