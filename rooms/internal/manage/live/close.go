package live

import (
	"context"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms/internal/engine"
	"github.com/limpet-games/limpet/wire"
)

// Close implements api.Data.
func (cs *Commands) Close(ctx context.Context, o api.RoomOrder) (_ api.RoomOrder, err error) {
	r, found := cs.cfg.Engine.Find(wire.RoomID(o.Room))
	if !found {
		return o, wire.Refuse(wire.CodeNoRoom, "no such room here")
	}
	var change string
	if isDurable(r) {
		if change, err = cs.cfg.Stored.RecordClose(ctx, r.ID()); err != nil {
			return o, err
		}
	}
	if change, err = cs.closeAs(ctx, o, change); err != nil {
		return o, err
	}
	o.Change = change
	return o, nil
}

// CloseWithoutCopy implements api.Host.
func (cs *Commands) CloseWithoutCopy(ctx context.Context, o api.RoomOrder) error {
	_, err := cs.closeAs(ctx, o, "")
	return err
}

// closeAs closes a room as part of a change, which may be "". It returns the change that has closed it, which may be an earlier one.
func (cs *Commands) closeAs(ctx context.Context, o api.RoomOrder, change string) (string, error) {
	var closedBy string
	err := cs.do(ctx, o.Room, engine.Command{Once: true, Run: func(now time.Time, l engine.Loop) (engine.Await, error) {
		l.Log().Info().Str("reason", o.Reason).Msg("operator closed the room")
		l.Actor().CloseAs(now, o.Reason, change)
		closedBy = l.Actor().Ending().ClosedBy()
		return engine.Closed(), nil
	}})
	if err != nil {
		return "", err // the room may still write to closedBy
	}
	return closedBy, nil
}

// Stop implements api.Host.
func (cs *Commands) Stop(ctx context.Context, o api.RoomOrder) error {
	return cs.do(ctx, o.Room, engine.Command{Run: func(now time.Time, l engine.Loop) (engine.Await, error) {
		kept, refusal := l.Actor().AdminStop(now)
		if refusal != nil {
			return engine.Await{}, refusal
		}
		l.SkipEmptyAfter(now)
		l.Log().Info().Msg("operator stopped the room")
		return engine.Durable(kept), nil
	}})
}
