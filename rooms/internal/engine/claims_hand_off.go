package engine

import (
	"context"
	"errors"

	"github.com/limpet-games/limpet/rooms/internal/engine/lease"
	"github.com/limpet-games/limpet/snapshot"
)

// reclaimHandOff completes a hand-off, and then hands the claim back to this host.
func (cl *claimer) reclaimHandOff(ctx context.Context, req snapshot.HandOffRequest) (grant, error) {
	next, err := cl.handOffUntil(ctx, req)
	if err != nil {
		return grant{}, err
	}
	holder := cl.lease.Holder()
	back, err := cl.handOffUntil(ctx, snapshot.HandOffRequest{Claim: next, Holder: holder, Nonce: newNonce()})
	return grant{ClaimResult: snapshot.ClaimResult{Claim: back}, holder: holder}, err
}

// handOffUntil hands off a claim, retrying until the store responds or ctx is done. Errors are those of a claim.
func (cl *claimer) handOffUntil(ctx context.Context, req snapshot.HandOffRequest) (snapshot.Claim, error) {
	for range storeBackoff.Attempts(ctx) {
		res, err := cl.handOffs.Do(ctx, req)
		switch {
		case err == nil && errors.Is(res.Err, snapshot.ErrFenced):
			return snapshot.Claim{}, &snapshot.HeldError{}
		case err == nil && !errors.Is(res.Err, snapshot.ErrUnknown):
			return res.Claim, res.Err
		}
	}
	return snapshot.Claim{}, context.Cause(ctx)
}

// release releases a claim, so that any host can take the room.
func (cl *claimer) release(ctx context.Context, c snapshot.Claim) error {
	res, err := cl.handOffs.Do(ctx, snapshot.HandOffRequest{Claim: c, Holder: lease.Released(cl.cfg.Node), Nonce: newNonce()})
	if err == nil {
		err = res.Err
	}
	return err
}

// releaseIdle passes the claim of an empty, saved room to lease.Idle in the background.
func (cl *claimer) releaseIdle(c snapshot.Claim) {
	req := snapshot.HandOffRequest{Claim: c, Holder: lease.Idle, Nonce: newNonce()}
	if last, ok := cl.recentWrites.kept.Get(c.Room); ok && last.Claim == c { // the store may have lost it since
		req.Seq, req.Data, req.Journal = last.Seq, last.Data, last.Journal
	}
	cl.table.running.Go(func() {
		ctx := cl.table.runCtx() // when it is done, the lease ends and releases the claim
		for range storeBackoff.Attempts(ctx) {
			res, err := cl.handOffs.Do(ctx, req)
			// A retry could fence a later claim that the store has lost. recentWrites releases a room whose write it has.
			if req.Seq > 0 || err == nil && !errors.Is(res.Err, snapshot.ErrUnknown) {
				return
			}
		}
	})
}
