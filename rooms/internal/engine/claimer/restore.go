package claimer

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/rooms/internal/save/batch"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// restoreTimeout is how long a host may take to restore a room that the store has lost. It notices the loss at its next
// heartbeat, and writes the room again.
const restoreTimeout = 1500 * time.Millisecond

// RestoreOf returns the request with which a live instance restores claim c in a store that has lost it.
func RestoreOf(c snapshot.Claim) snapshot.ClaimRequest {
	return snapshot.ClaimRequest{Room: c.Room, Floor: c.Epoch, Incarnation: c.Incarnation, Restore: true}
}

// storeHas reports whether the store has a room at the given epoch or later. It retries until the store responds or ctx
// is done.
func (cl *Claimer) storeHas(ctx context.Context, id wire.RoomID, epoch wire.Epoch) bool {
	for range batch.Poll.Attempts(ctx) {
		answer, err := cl.checks.Do(ctx, snapshot.Claim{Room: id, Epoch: epoch})
		if err == nil && !errors.Is(answer, snapshot.ErrUnknown) {
			return !errors.Is(answer, snapshot.ErrMissing)
		}
	}
	return false
}

// Restore claims a live room above floor, in a store that has lost its claim c.
func (cl *Claimer) Restore(ctx context.Context, c snapshot.Claim, floor wire.Epoch) (Grant, error) {
	if err := cl.lease.AwaitConfirmed(ctx); err != nil {
		return Grant{}, err
	}
	req := RestoreOf(c)
	if floor > req.Floor { // a later instance has run, and wins if it or its last write still exists
		retry.Sleep(ctx, restoreTimeout)
		req.Floor = floor
		if cl.storeHas(ctx, c.Room, floor) {
			return Grant{}, snapshot.ErrFenced
		}
	}
	g, err := cl.Claim(ctx, req)
	if err != nil && !IsDenial(err) { // the room will find its claim lost again
		retry.Sleep(ctx, batch.MaxRetryDelay)
	}
	return g, err
}

// Hold moves a claim to a later lease of this process, retrying until the store responds or ctx is done.
func (cl *Claimer) Hold(ctx context.Context, c snapshot.Claim, under snapshot.Holder) error {
	for range batch.Backoff.Attempts(ctx) {
		errs, err := cl.cfg.Store.Hold(ctx, []snapshot.HoldRequest{{Claim: c, Holder: under}})
		if err == nil && len(errs) == 1 && !errors.Is(errs[0], snapshot.ErrUnknown) {
			return errs[0]
		}
	}
	return context.Cause(ctx)
}

// Repair asks the store to set the damaged part aside.
func (cl *Claimer) Repair(ctx context.Context, c snapshot.Claim, entry uint64, found error) (snapshot.ClaimResult, error) {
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
