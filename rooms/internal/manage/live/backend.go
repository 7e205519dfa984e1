package live

import (
	"context"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms/internal/actor/command"
	"github.com/limpet-games/limpet/wire"
)

// This file passes the requests of the backend API to the engine.

func commandOf(o api.CommandOrder) (command.Command, error) {
	c := command.Command{Keyed: o.Keyed, Data: o.Data}
	if copy(c.ID[:], o.ID) != len(c.ID) {
		return c, badRequest("command has no ID")
	}
	return c, nil
}

// Command implements api.Host.
func (cs *Commands) Command(ctx context.Context, o api.CommandOrder) ([]byte, error) {
	c, err := commandOf(o)
	if err != nil {
		return nil, err
	}
	return cs.cfg.Engine.Commands.Send(ctx, wire.RoomID(o.Room), c)
}

// Recall implements api.Host.
func (cs *Commands) Recall(ctx context.Context, o api.CommandOrder) (api.Recalled, error) {
	c, err := commandOf(o)
	if err != nil {
		return api.Recalled{}, err
	}
	a, found, err := cs.cfg.Engine.Commands.Recall(ctx, wire.RoomID(o.Room), c)
	r := api.Recalled{Found: found, Data: a.Data}
	if a.Err != nil {
		r.Code, r.Text = a.Err.Code, a.Err.Text
	}
	return r, err
}

// MadeBy implements api.Host.
func (cs *Commands) MadeBy(ctx context.Context, o api.MadeByOrder) (bool, error) {
	release, err := cs.cfg.InFlight.Acquire()
	if err != nil {
		return false, err
	}
	defer release()
	var request wire.Instance
	copy(request[:], o.Request)
	if o.Compare {
		return cs.cfg.Engine.Commands.MadeWith(ctx, wire.RoomID(o.Room), request, o.Settings)
	}
	return cs.cfg.Engine.Commands.MadeBy(ctx, wire.RoomID(o.Room), request)
}

// TicketIssued implements api.Host.
func (cs *Commands) TicketIssued(ctx context.Context, o api.RoomOrder) error {
	return cs.cfg.Engine.Commands.TicketIssued(ctx, wire.RoomID(o.Room))
}
