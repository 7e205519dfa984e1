package engine

import (
	"context"
	"fmt"

	"github.com/limpet-games/limpet/rooms/internal/actor/creator"
	"github.com/limpet-games/limpet/rooms/internal/actor/transfer"
	"github.com/limpet-games/limpet/rooms/internal/engine/claim"
	"github.com/limpet-games/limpet/rooms/internal/engine/idle"
)

// This file deletes the rooms that were never used; see package idle.

// errUnused ends an instance whose room is deleted.
var errUnused = fmt.Errorf("%w and was never used", errIdle)

// watchOf returns the initial usage of an activation's instance.
func watchOf(f *pendingActivation, g *grant) idle.Watch {
	by := requestOf(f.made).By
	byLead := by == creator.Transfer && !transfer.IsGroupID(f.made.ID)
	isProvisional := g.Created && len(f.kind.Names) == 0 && by != creator.Backend && !byLead
	if isProvisional || f.unusedUnder == g.Lease {
		return idle.Created()
	}
	return idle.Watch{}
}

// deletesNow reports whether the room is to be deleted without waiting until it is idle.
func (r *room) deletesNow() bool {
	if r.idle.Usage() != idle.Refused || !r.HoldsClaim() {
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
	err := r.storeLeftTasks().Wait(ctx)
	if err == nil {
		err = r.host.claims.CloseUnused(ctx, r.claim, r.lastUsed)
	}
	if err == nil {
		r.claimed.On(r.id, claim.Unload)
		r.tasks.Leave(r.host.reminders.runner, r.claim, r.actor)
	} else {
		r.log().Warn().Err(err).Msg("failed to delete an unused room from the store")
	}
	if r.host.lease.Valid() {
		r.flush()
	}
	r.out.Reset()
	return true
}
