package engine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/fault"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/rooms/internal/engine/claimer"
	"github.com/limpet-games/limpet/rooms/internal/save/batch"
	"github.com/limpet-games/limpet/snapshot"
)

const (
	auditInterval = 20 * time.Second      // between two checks of all claims
	auditPause    = 50 * time.Millisecond // between the calls of one, so that it does not hold up the rooms
)

// claimAudit checks that the claims of live instances are still valid. Its methods are safe for concurrent use.
type claimAudit struct {
	store  snapshot.Store
	table  *roomTable
	claims *claimer.Claimer
	log    zerolog.Logger
}

// run periodically stops the instances that have lost their claim, until ctx is done. An operator can close a room in
// the store while its host is unreachable, and an instance that writes nothing would never notice.
func (a *claimAudit) run(ctx context.Context) error {
	for retry.Sleep(ctx, auditInterval) {
		for part := range slices.Chunk(a.table.all(), batch.MaxSize) {
			if err := a.stopFenced(ctx, part); err != nil {
				a.log.Debug().Err(err).Msg("failed to check claims")
				break
			}
			retry.Sleep(ctx, auditPause)
		}
	}
	return nil
}

// stopFenced notifies each instance whose claim the store has replaced or closed.
func (a *claimAudit) stopFenced(ctx context.Context, part []*room) error {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	claims := make([]snapshot.Claim, len(part))
	for i, r := range part {
		claims[i] = r.claim
	}
	errs, err := a.store.Check(ctx, claims)
	for i, r := range part {
		if i < len(errs) && errors.Is(errs[i], snapshot.ErrFenced) {
			r.post(event{kind: evFenced})
		}
	}
	return err
}

// revalidateAll moves the claim of each live instance to a newly taken lease. Instances that have lost their claim
// stop. After an error some results are unknown; retrying is safe.
func (a *claimAudit) revalidateAll(ctx context.Context, under snapshot.Holder) error {
	for part := range slices.Chunk(a.table.all(), batch.MaxSize) {
		if err := a.revalidate(ctx, part, under, (*room).fenceNow); err != nil {
			return err
		}
	}
	return nil
}

// revalidate is like revalidateAll, for some instances. It calls fenced for those that have lost their claim.
func (a *claimAudit) revalidate(ctx context.Context, part []*room, under snapshot.Holder, fenced func(*room)) error {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	reqs := make([]snapshot.HoldRequest, len(part))
	for i, r := range part {
		reqs[i] = snapshot.HoldRequest{Claim: r.claim, Holder: under}
	}
	fault.Point("hold.before")
	errs, err := a.store.Hold(ctx, reqs)
	fault.Point("hold.done")
	for _, r := range part {
		if r.hasEnded() { // the call may have undone the release of its claim
			a.claims.Recent.RepeatNow(r.id)
		}
	}
	if err == nil && len(errs) != len(reqs) {
		err = fmt.Errorf("got %d responses to %d claims", len(errs), len(reqs))
	}
	if err != nil {
		return err
	}
	for i, r := range part {
		switch {
		case errs[i] == nil:
		case errors.Is(errs[i], snapshot.ErrFenced):
			fenced(r)
		case errors.Is(errs[i], snapshot.ErrMissing):
			r.post(event{kind: evReclaim})
		default:
			return fmt.Errorf("room %s: %w", r.id, errs[i])
		}
	}
	return nil
}
