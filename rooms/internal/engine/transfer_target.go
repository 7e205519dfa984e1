package engine

import (
	"context"
	"errors"
	"fmt"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/cluster/link"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/transfer"
	"github.com/limpet-games/limpet/wire"
)

// This file finds or creates the target of a rooms.Transfer; see package transfer. The members follow in a message.

const callAcceptsOffers uint8 = 0x39 // nothing -> nothing; older hosts do not know it

// findTarget returns a running room for q, on a host that accepts offers.
func (h *Host) findTarget(ctx context.Context, q transfer.TargetRequest) (at directory.Location, err error) {
	cfg := &h.cfg
	if cfg.Locate == nil {
		return at, errors.New("host has no directory")
	}
	if _, perUser := cfg.kindInfo(q.Room.Kind()); perUser && !q.ForOwner() {
		return at, actor.ErrStrangers
	}
	ctx, cancel := context.WithTimeout(ctx, transferTimeout)
	defer cancel()
	req := directory.Request{Room: q.Room, Mode: wire.ModeJoinOrCreate, Make: &directory.Made{Labels: q.Labels, Settings: q.Settings, ID: q.ID}}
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
	if err := h.withSettings(ctx, &req, q.Author); err != nil {
		return at, err
	}
	at, err = cfg.Locate(ctx, req)
	if err != nil || at.Node == cfg.Node {
		return at, err
	}
	// An offer cannot be withdrawn, so its members would wait until the rollout has replaced an older host.
	_, err = cfg.Mesh.Call(ctx, string(at.Node), at.Addr, callAcceptsOffers, nil)
	if link.NoSuchCall(err) {
		return at, wire.Refuse(wire.CodeBadRequest, fmt.Sprintf("the host %s of %s runs a release without rooms.Transfer: finish the rolling upgrade",
			at.Node.Name(), at.Room))
	}
	return at, err
}

// releaseTransferred releases the seats that matchmaking has reserved for groups that have now joined.
func (s *reservedSeats) releaseTransferred(room *actor.Room) {
	for id, h := range s.held {
		if room.IsNewcomer(id) {
			s.remove(id, h)
		}
	}
}
