package engine

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/engine/claim"
	"github.com/limpet-games/limpet/rooms/internal/save/batch"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// replaceClaim is the only way into claim.Replacing. If the event calls for a new claim, it requests one with call, which
// must retry until it knows the outcome. The room keeps running until claimReplaced receives the result.
func (r *room) replaceClaim(cause claim.Event, call func(context.Context) (grant, error)) {
	if r.claimed.On(r.id, cause) != claim.RequestClaim {
		return
	}
	r.save.PauseJournal()
	r.request(evReclaimed, call)
}

// reclaim claims the room again above floor, because the store has lost it or has only an older epoch.
func (r *room) reclaim(floor wire.Epoch) {
	r.replaceClaim(claim.Lost, func(ctx context.Context) (grant, error) {
		r.log().Warn().Msg("store lost the room: claiming it again")
		return granted(r.host.claims.Restore(ctx, r.claim, floor))
	})
}

// claimReplaced handles the result of replaceClaim. An error ends the instance.
func (r *room) claimReplaced(g *grant, err error) error {
	r.claimed.Responded()
	switch r.claimed.On(r.id, responseOf(err)) {
	case claim.PassOn:
		r.save.RunCallbacks(g.ClaimResult, r.host.cfg.SaveTimeout)
		if err := r.failed(); err != nil {
			return err
		}
		return &reclaimedError{*g}
	case claim.WriteTombstone:
		newest := r.claim
		if err == nil {
			newest = g.Claim
		}
		r.writeTombstone(newest)
	case claim.Resume:
		r.resumeClaim()
	case claim.Stop:
		if errors.Is(err, snapshot.ErrNoRoom) {
			return &endedError{code: wire.CodeEnded, text: "the room has ended"}
		}
		return errFenced
	}
	return nil
}

// resumeClaim continues under the old claim, after a request that has had no effect.
func (r *room) resumeClaim() {
	r.save.ResumeJournal()
	r.verifyClaim()
}

// verifyClaim moves the claim to the current lease in the background. If it is fenced or lost, the loop receives an event.
func (r *room) verifyClaim() {
	fenced := func(r *room) { r.post(event{kind: evFenced}) }
	r.host.table.running.Go(func() {
		for range batch.Backoff.Attempts(r.ctx) {
			if r.ctx.Err() != nil || r.host.audit.revalidate(r.ctx, []*room{r}, r.host.lease.Holder(), fenced) == nil {
				return
			}
		}
	})
}

// awaitReplacements waits until no instance waits for a new claim, for at most d. The rooms keep running.
func (t *roomTable) awaitReplacements(ctx context.Context, d time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	for range batch.Backoff.Attempts(ctx) {
		if !slices.ContainsFunc(t.all(), func(r *room) bool { return r.claimed.State().Replaces() }) {
			return
		}
	}
}

// addSuccessor is like addLive, for an instance whose state exists only in memory. Its claim may name a lease that expired
// while the request was in flight, and revalidateAll knows only the instances in the table. So it moves that claim itself.
func (h *Host) addSuccessor(r *room) bool {
	ctx, cancel := context.WithTimeout(h.table.runCtx(), storeTimeout)
	defer cancel()
	for !h.addLive(r) {
		current := h.lease.Holder()
		if current == r.holder { // the host is stopping
			return false
		}
		if err := h.claims.Hold(ctx, r.claim, current); err != nil {
			r.log().Warn().Err(err).Msg("failed to move the room's new claim to the current lease")
			return false
		}
		r.holder = current
	}
	return true
}
