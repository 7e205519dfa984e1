package engine

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/engine/claim"
	"github.com/limpet-games/limpet/snapshot"
)

// claimState is the state of an instance's claim. The loop changes it, except that a new lease can contest the claim, and the
// watchdog can end the instance.
type claimState struct {
	state    atomic.Uint32 // a claim.State
	requests int32         // in flight in the background; owned by the loop, and read only by checkInvariants
}

// claimState returns the state of the instance's claim. It is safe for concurrent use.
func (r *room) claimState() claim.State { return claim.State(r.claimed.state.Load()) }

// HoldsClaim reports whether the instance may save, unload or migrate.
func (r *room) HoldsClaim() bool { return r.claimState() == claim.Held }

// Closes reports whether the room's tombstone is in flight, or waits for a new claim.
func (r *room) Closes() bool { return r.claimState().Closes() }

// hasEnded reports whether the instance is ending, or has ended. It is safe for concurrent use.
func (r *room) hasEnded() bool { return r.claimState().HasEnded() }

// onClaim applies an event to the claim's state, and returns what the caller must do. It panics if the event cannot occur,
// so that the room restarts from the store instead of running in an unknown state.
func (r *room) onClaim(e claim.Event) claim.Action {
	for {
		from := r.claimState()
		next, action, err := from.On(e)
		r.observeTransition(from, e, err)
		if err != nil {
			panic(err)
		}
		if r.claimed.state.CompareAndSwap(uint32(from), uint32(next)) {
			return action
		}
	}
}

// fenceNow tells the instance from another goroutine that the store has a newer claim.
// An open room sends nothing under a granted lease after it has returned.
func (r *room) fenceNow() {
	for {
		from := r.claimState()
		next, action, err := from.On(claim.Fenced)
		r.observeTransition(from, claim.Fenced, err)
		if action == claim.Stop { // the state stays, because the loop may be about to act on it
			r.kill(errFenced)
			return
		}
		if r.claimed.state.CompareAndSwap(uint32(from), uint32(next)) {
			return
		}
	}
}

// isOnlyInstance reports whether no other host can be running the room. A lease is granted only after it has contested the
// claim, so the order of the two reads matters.
func (r *room) isOnlyInstance() bool {
	return r.host.lease.Granted() && r.claimState() != claim.Contested
}

// awaitsVerdict reports whether the room is paused until the store says whose it is. In an outage it plays on, like all rooms.
func (r *room) awaitsVerdict() bool {
	return r.claimState() == claim.Contested && r.host.lease.Granted()
}

// stepContested replaces a step while the room awaitsVerdict. It handles only the host's events, one of which is the verdict.
func (r *room) stepContested(now time.Time) error {
	if err := r.handleInternal(now); err != nil {
		return err
	}
	if r.awaitsVerdict() {
		r.timer.set(now, now.Add(maxRetryDelay), false) // to notice an outage
	} else {
		r.box.wake()
	}
	return r.failed()
}

// responseOf classifies the result of a hand-off, or of a request for a new claim.
func responseOf(err error) claim.Event {
	switch {
	case err == nil:
		return claim.Granted
	case errors.As(err, new(*snapshot.HeldError)), errors.Is(err, snapshot.ErrFenced), errors.Is(err, snapshot.ErrNoRoom):
		return claim.Denied
	case errors.Is(err, errHandOffUnanswered):
		return claim.Unanswered
	}
	return claim.Failed
}

// request runs a request that changes the claim in the background, and posts its result as an event of the given kind.
func (r *room) request(response eventKind, call func(context.Context) (grant, error)) {
	r.claimed.requests++
	r.host.table.running.Go(func() {
		g, err := call(r.ctx)
		r.post(event{kind: response, eventData: &eventData{grant: &g, err: err}})
	})
}
