package engine

import (
	"context"
	"errors"
	"fmt"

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
			h.Health.loss.loaded(ctx, g.Claim.Room)
		}
		if !damaged || !h.Health.loss.mayMend(ctx, g.Claim.Room, entry) {
			return r, err
		}
		h.log.Error().Err(err).Str("room", string(g.Claim.Room)).Uint64("epoch", uint64(g.Claim.Epoch)).
			Uint64("entry", entry).
			Msg("stored room is damaged: setting the damaged part aside and restoring the state before it")
		h.metrics.repaired(entry)
		if g.ClaimResult, err = h.claims.repair(ctx, g.Claim, entry, err); err != nil {
			return nil, err
		}
	}
	return h.loadWithoutFailedCalls(k, g)
}

// repair asks the store to set the damaged part aside.
func (cl *claimer) repair(ctx context.Context, c snapshot.Claim, entry uint64, found error) (snapshot.ClaimResult, error) {
	res, err := cl.cfg.Store.Mend(ctx, []snapshot.MendRequest{{Claim: c, Entry: entry}})
	if err == nil {
		err = res[0].Err
	}
	switch {
	case errors.Is(err, snapshot.ErrMissing):
		return snapshot.ClaimResult{}, fmt.Errorf("%w, and there is no older checkpoint", found)
	case err != nil:
		return snapshot.ClaimResult{}, fmt.Errorf("set aside damaged data (%w): %w", found, err)
	}
	return snapshot.ClaimResult{Claim: c, Data: res[0].Data, Journal: res[0].Journal, Damage: res[0].Damage}, nil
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
