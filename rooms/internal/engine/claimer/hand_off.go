package claimer

import (
	"context"
	"errors"

	"github.com/limpet-games/limpet/rooms/internal/engine/lease"
	"github.com/limpet-games/limpet/rooms/internal/save/batch"
	"github.com/limpet-games/limpet/snapshot"
)

// ReclaimHandOff completes a hand-off, and then hands the claim back to this host.
func (cl *Claimer) ReclaimHandOff(ctx context.Context, req snapshot.HandOffRequest) (Grant, error) {
	next, err := cl.HandOffUntil(ctx, req)
	if err != nil {
		return Grant{}, err
	}
	holder := cl.lease.Holder()
	back, err := cl.HandOffUntil(ctx, snapshot.HandOffRequest{Claim: next, Holder: holder, Nonce: NewNonce()})
	return Grant{ClaimResult: snapshot.ClaimResult{Claim: back}, Lease: holder}, err
}

// HandOffUntil hands off a claim, retrying until the store responds or ctx is done. Errors are those of a claim.
func (cl *Claimer) HandOffUntil(ctx context.Context, req snapshot.HandOffRequest) (snapshot.Claim, error) {
	for range batch.Backoff.Attempts(ctx) {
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

// Release releases a claim, so that any host can take the room.
func (cl *Claimer) Release(ctx context.Context, c snapshot.Claim) error {
	res, err := cl.handOffs.Do(ctx, snapshot.HandOffRequest{Claim: c, Holder: lease.Released(cl.cfg.Node), Nonce: NewNonce()})
	if err == nil {
		err = res.Err
	}
	return err
}

// ReleaseIdle passes the claim of an empty, saved room to lease.Idle in the background.
func (cl *Claimer) ReleaseIdle(c snapshot.Claim) {
	req := snapshot.HandOffRequest{Claim: c, Holder: lease.Idle, Nonce: NewNonce()}
	if last, ok := cl.Recent.kept.Get(c.Room); ok && last.Claim == c { // the store may have lost it since
		req.Seq, req.Data, req.Journal = last.Seq, last.Data, last.Journal
	}
	cl.cfg.Go(func() {
		ctx := cl.cfg.Context() // when it is done, the lease ends and releases the claim
		for range batch.Backoff.Attempts(ctx) {
			res, err := cl.handOffs.Do(ctx, req)
			// A retry could fence a later claim that the store has lost. RecentWrites releases a room whose write it has.
			if req.Seq > 0 || err == nil && !errors.Is(res.Err, snapshot.ErrUnknown) {
				return
			}
		}
	})
}

// IsDenial reports whether a claim or a hand-off has failed because the room is another's, or has ended.
func IsDenial(err error) bool {
	return errors.As(err, new(*snapshot.HeldError)) || errors.Is(err, snapshot.ErrFenced) || errors.Is(err, snapshot.ErrNoRoom)
}
