package engine

import (
	"fmt"

	"github.com/limpet-games/limpet/internal/base/sys/invariant"
	"github.com/limpet-games/limpet/rooms/internal/engine/claim"
)

// This file reports to the simulation whether rooms keep the invariants of packages claim and save.

func init() {
	for s := range claim.States {
		for e := range claim.Events {
			if isCase(s, e) {
				invariant.Declare(caseName(s, e))
			}
		}
	}
}

// isCase reports whether an event can occur in a state, other than one that an ended instance ignores.
func isCase(s claim.State, e claim.Event) bool {
	next, _, err := s.On(e)
	ignored := s.HasEnded() && next == s
	return err == nil && !ignored
}

func caseName(s claim.State, e claim.Event) string { return fmt.Sprintf("claim: %v in %v", e, s) }

// observeTransition reports an event, and the error of claim.State.On.
func (r *room) observeTransition(s claim.State, e claim.Event, err error) {
	switch {
	case !invariant.Observed():
	case err != nil:
		invariant.Violated(string(r.id), "%v", err)
	case isCase(s, e):
		invariant.Reached(caseName(s, e))
	}
}

// checkInvariants is called after each step. saveBlocked is what the timer was set by. It cannot be read again, because another
// goroutine may have stored the room's reminder since, and will then wake the room.
func (r *room) checkInvariants(saveBlocked bool) {
	state := r.claimState()
	if !invariant.Observed() || state.HasEnded() {
		return
	}
	check := func(holds bool, otherwise string) {
		if !holds {
			invariant.Violated(string(r.id), "%s (epoch %d, claim %v)", otherwise, r.claim.Epoch, state)
		}
	}
	check(!state.HandsOff() && state != claim.Spent, "the instance outlives a step that had to decide its claim")
	check(r.claimed.requests <= 1, "several requests for the claim are in flight")
	check((r.claimed.requests > 0) == state.Pending(), "the claim's state disagrees with the requests in flight")
	check((r.close != nil) == state.Closes(), "the claim's state disagrees with the room's close")

	scheduled := r.save.InFlight() || !r.timer.due.IsZero()
	check(!r.save.Unsaved() || scheduled || saveBlocked, "the room has unsaved changes, and nothing will save them")
}
