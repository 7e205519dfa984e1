package engine

import (
	"context"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/rooms/internal/actor/seating"
	"github.com/limpet-games/limpet/rooms/internal/actor/transfer"
	"github.com/limpet-games/limpet/wire"
)

// This file finds or creates the target of a rooms.Transfer; see package transfer. The members follow in a message.

// findTarget returns a running room for q.
func (t *transfers) findTarget(ctx context.Context, q transfer.TargetRequest) (at directory.Location, err error) {
	cfg := t.cfg
	if cfg.Locate == nil {
		return at, ErrNoDirectory
	}
	if _, perUser := cfg.kindInfo(q.Room.Kind()); perUser && !q.ForOwner() {
		return at, seating.ErrStrangers
	}
	ctx, cancel := context.WithTimeout(ctx, transferTimeout)
	defer cancel()
	if q.NewCode {
		q.Room = t.unusedCode(ctx, q.Room)
	}
	made := &directory.Made{Labels: q.Labels, Settings: q.Settings, ID: q.ID, RandomName: q.Unnamed, Private: q.Private}
	req := directory.Request{Room: q.Room, Mode: wire.ModeJoinOrCreate, Make: made}
	if q.Existing || (q.Probe && !q.Find) {
		req.Mode, req.Make = wire.ModeJoin, nil
	}
	if q.Find {
		req.Mode, req.Member, req.NotRooms = wire.ModeAny, q.Members[0].ID, q.Skip
		req.Filter = wire.Filter{Labels: q.Labels, Seats: min(len(q.Members), wire.MaxFilterSeats)}
		if q.Probe {
			req.Scope = directory.ScopeExisting
		}
	}
	if req.Make != nil {
		req.Make.Author = q.Author
	}
	return cfg.Locate(ctx, req)
}
