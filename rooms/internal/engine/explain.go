package engine

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/internal/ops/explain"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// Explain fills in this host's view of a room: its instance and, if it has one or owns the room's partition, the claim
// in the store.
func (h *Host) Explain(ctx context.Context, id wire.RoomID, owner bool, b *explain.Belief) {
	b.Copy = h.copyHere(id)
	if broken, is := h.Supervisor.breakdowns.get(id); is && b.Copy == nil {
		b.Broken = broken.text + ": " + broken.cause
	}
	if !owner && b.Copy == nil && b.Broken == "" {
		return
	}
	c, err := h.claimOf(ctx, id)
	if err != nil {
		b.StoreError = err.Error()
		return
	}
	b.Claim = c
}

// copyHere describes the instance that is running or starting here, or returns nil.
func (h *Host) copyHere(id wire.RoomID) *explain.Copy {
	r, f := h.table.lookup(id)
	switch {
	case r != nil:
	case f != nil:
		return &explain.Copy{State: explain.Starting}
	default:
		return nil
	}
	i := r.info(time.Now())
	return &explain.Copy{
		Epoch: uint64(i.Epoch), Incarnation: uint64(i.Incarnation), Nonce: hex(r.claim.Nonce),
		State: r.state(), Members: i.Members, Connected: i.Connected,
	}
}

// state returns the instance's state as package explain names it.
func (r *room) state() string {
	switch l := r.host.lease; {
	case r.hasEnded():
		return explain.Ending
	case !l.Valid():
		return explain.Mute
	case r.checked.Load():
		return explain.Checked
	case r.moving.Load():
		return explain.Moving
	case !l.Granted():
		return explain.Leaseless
	}
	return explain.Running
}

// claimOf loads a room's claim, and checks whether its lease is alive.
func (h *Host) claimOf(ctx context.Context, id wire.RoomID) (*explain.Claim, error) {
	ctx, cancel := context.WithTimeout(ctx, explain.StoreTimeout)
	defer cancel()
	res, err := h.cfg.Store.Load(ctx, []wire.RoomID{id})
	if err != nil {
		return nil, fmt.Errorf("load room: %w", err)
	}
	l := res[0]
	switch {
	case errors.Is(l.Err, snapshot.ErrNoRoom):
		return &explain.Claim{None: true}, nil
	case l.Claim.Epoch == 0 && l.Err != nil: // otherwise the claim is readable even if the checkpoint is not
		return nil, fmt.Errorf("load room: %w", l.Err)
	}
	c := &explain.Claim{
		Epoch: uint64(l.Claim.Epoch), Incarnation: uint64(l.Claim.Incarnation), Nonce: hex(l.Claim.Nonce),
		Holder: string(l.Holder), Closed: l.Closed,
	}
	if !c.Closed {
		if c.LeaseAlive, err = h.cfg.Store.LeaseAlive(ctx, l.Holder); err != nil {
			return nil, fmt.Errorf("look up lease of %s: %w", l.Holder, err)
		}
	}
	return c, nil
}

func hex(n snapshot.Nonce) string { return fmt.Sprintf("%016x", uint64(n)) }
