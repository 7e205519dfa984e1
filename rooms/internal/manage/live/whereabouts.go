package live

import (
	"context"
	"errors"
	"fmt"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// Whereabouts returns a room's instance on this host, and its claim in the store.
func (cs *Commands) Whereabouts(ctx context.Context, id wire.RoomID) (w api.Whereabouts) {
	h := cs.cfg.Engine
	if r, found := h.Find(id); found && !r.HasEnded() {
		w.Instance = &api.Instance{
			Epoch: r.Claim().Epoch, Nonce: uint64(r.Claim().Nonce), Unleased: !h.Health.Lease.Valid() || !h.Health.Lease.Granted(), Changing: r.MayLeave(),
		}
	}
	var err error
	if w.Claim, err = cs.claimOf(ctx, id); err != nil {
		w.StoreError = err.Error()
	}
	return w
}

// claimOf loads a room's claim, and checks whether its lease is alive. It returns nil if the store has no such room.
func (cs *Commands) claimOf(ctx context.Context, id wire.RoomID) (*api.Claim, error) {
	res, err := cs.cfg.Store.Load(ctx, []wire.RoomID{id})
	if err != nil {
		return nil, fmt.Errorf("load room: %w", err)
	}
	l := res[0]
	switch {
	case errors.Is(l.Err, snapshot.ErrNoRoom):
		return nil, nil
	case l.Claim.Epoch == 0 && l.Err != nil: // otherwise the claim is readable even if the checkpoint is not
		return nil, fmt.Errorf("load room: %w", l.Err)
	}
	c := &api.Claim{Location: api.Location{Epoch: l.Claim.Epoch}, Nonce: uint64(l.Claim.Nonce), Closed: l.Closed}
	if process, _, isHeld := l.Holder.Split(); isHeld && !c.Closed {
		c.Node = directory.NodeID(process)
		if c.LeaseAlive, err = cs.cfg.Store.LeaseAlive(ctx, l.Holder); err != nil {
			return nil, fmt.Errorf("look up lease of %s: %w", l.Holder, err)
		}
	}
	return c, nil
}
