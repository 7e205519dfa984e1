package engine

import (
	"context"
	"fmt"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms/internal/actor/creator"
	"github.com/limpet-games/limpet/rooms/internal/actor/transfer"
	"github.com/limpet-games/limpet/rooms/internal/engine/claim"
)

// A room exists before its handler sees the first join. If a client or a rooms.Transfer created it, it is unused until it admits a member
// or receives a command, or sends or accepts a message, and an unused room is deleted instead of saved. Only the instance that created the room can
// know this: a restored room may have had members that its checkpoint does not show.

// usage records whether a room has been used. The loop owns it.
type usage uint8

const (
	used    usage = iota
	unused        // it is deleted when it would be unloaded
	refused       // it is unused and has rejected a join, so it is deleted now
)

// errUnused ends an instance whose room is deleted.
var errUnused = fmt.Errorf("%w and was never used", errIdle)

// usageOf returns the initial usage of an activation's instance.
func usageOf(f *pendingActivation, g *grant) usage {
	by := requestOf(f.made).By
	byLead := by == creator.Transfer && !transfer.IsGroupID(f.made.ID)
	isProvisional := g.Created && len(f.kind.Names) == 0 && by != creator.Backend && !byLead
	if isProvisional || f.unusedUnder == g.holder {
		return unused
	}
	return used
}

// noteAttach updates the usage after an attach. A room with tasks stays until it is idle, because it may be rejecting
// joins until they have loaded something.
func (r *room) noteAttach(a *peer.Attach) {
	if r.usage == used || r.actor.Failure() != nil {
		return
	}
	switch n := r.actor.Needs(); {
	case r.actor.Admitted() || r.actor.HasRedirects():
		r.usage = used
	case r.actor.MayBeFor(a) && !n.Due && !n.Undecided:
		r.usage = refused
	}
}

// deletesNow reports whether the room is to be deleted without waiting until it is idle.
func (r *room) deletesNow() bool {
	if r.usage != refused || !r.HoldsClaim() {
		return false
	}
	owesResponse := len(r.commands) > 0 || r.actor.Needs().Undecided
	return !owesResponse && !r.save.Paused()
}

// deleteUnused closes an unused room in the store. The rejection is sent afterwards, so that its client finds the name
// free. It returns false if the instance was abandoned.
func (r *room) deleteUnused() bool {
	if !r.stop() {
		return false
	}
	ctx, cancel := context.WithTimeout(context.Background(), storeTimeout)
	defer cancel()
	err := r.storeLeftTasks().wait(ctx)
	if err == nil {
		marker := r.markUnused(ctx)
		err = r.host.claims.tombstone(ctx, r.claim)
		// Also after an error: if the outage ends in a rollback, the name would otherwise be state_lost.
		r.host.claims.recentWrites.addTombstone(r.claim, marker)
	}
	if err == nil {
		r.onClaim(claim.Unload)
		r.leaveTasks()
	} else {
		r.log().Warn().Err(err).Msg("failed to delete an unused room from the store")
	}
	if r.host.lease.Valid() {
		r.flush()
	}
	r.out.reset()
	return true
}
