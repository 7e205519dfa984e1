package engine

import (
	"context"
	"errors"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/snapshot"
)

// maxRepairs is the maximum number of repairs per start: a checkpoint, and the journal of the previous one.
const maxRepairs = 3

// loadOrRepair loads a room whose checkpoint or journal may be damaged. A damaged room waits until its loss is settled.
// Then the damaged part is set aside, and the room starts from the state before it. Members see a rewind, as after any restore.
func (h *Host) loadOrRepair(ctx context.Context, k rooms.Kind, g grant) (*room, error) {
	for range maxRepairs {
		r, err := h.loadWithoutFailedCalls(k, g)
		entry, damaged := damageOf(err)
		if err == nil {
			h.Health.Loss.Loaded(ctx, g.Claim.Room)
		}
		if !damaged || !h.Health.Loss.MayMend(ctx, g.Claim.Room, entry) {
			return r, err
		}
		h.log.Error().Err(err).Str("room", string(g.Claim.Room)).Uint64("epoch", uint64(g.Claim.Epoch)).
			Uint64("entry", entry).
			Msg("stored room is damaged: setting the damaged part aside and restoring the state before it")
		h.metrics.repaired(entry)
		if g.ClaimResult, err = h.claims.Repair(ctx, g.Claim, entry, err); err != nil {
			return nil, err
		}
	}
	return h.loadWithoutFailedCalls(k, g)
}

// damageOf reports whether a load failed because stored data is corrupt, and from which journal entry on. An intact
// checkpoint that this build cannot read, or has no key for, is not damaged.
func damageOf(err error) (entry uint64, damaged bool) {
	if d, ok := errors.AsType[*snapshot.Damage](err); ok {
		return d.Entry, true
	}
	for _, e := range []error{snapshot.ErrNotCheckpoint, snapshot.ErrTruncated, snapshot.ErrDamaged} {
		if errors.Is(err, e) {
			return 0, true
		}
	}
	return 0, false
}
