package engine

import "github.com/limpet-games/limpet/internal/base/sys/invariant"

// This file reports to the simulation whether rooms keep the invariants of packages claim and save.

// checkInvariants is called after each step. saveBlocked is what the timer was set by. It cannot be read again, because another
// goroutine may have stored the room's reminder since, and will then wake the room.
func (r *room) checkInvariants(saveBlocked bool) {
	if !invariant.Observed() || r.hasEnded() {
		return
	}
	violated := func(what string) {
		invariant.Violated(string(r.id), "%s (epoch %d, claim %v)", what, r.claim.Epoch, r.claimed.State())
	}
	if err := r.claimed.Check(r.close != nil); err != nil {
		violated(err.Error())
	}
	due, _ := r.timer.Due()
	scheduled := r.save.InFlight() || !due.IsZero()
	if r.save.Unsaved() && !scheduled && !saveBlocked {
		violated("the room has unsaved changes, and nothing will save them")
	}
}
