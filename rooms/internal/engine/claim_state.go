package engine

import (
	"context"
	"errors"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/engine/claim"
	"github.com/limpet-games/limpet/rooms/internal/engine/claimer"
	"github.com/limpet-games/limpet/rooms/internal/engine/move"
)

// HoldsClaim reports whether the instance may save, unload or migrate.
func (r *room) HoldsClaim() bool { return r.claimed.State() == claim.Held }

// Closes reports whether the room's tombstone is in flight, or waits for a new claim.
func (r *room) Closes() bool { return r.claimed.State().Closes() }

// hasEnded reports whether the instance is ending, or has ended. It is safe for concurrent use.
func (r *room) hasEnded() bool { return r.claimed.State().HasEnded() }

// fenceNow tells the instance from another goroutine that the store has a newer claim. An open room sends nothing under a
// granted lease after it has returned.
func (r *room) fenceNow() {
	if r.claimed.Fence(r.id) {
		r.kill(errFenced)
	}
}

// isOnlyInstance reports whether no other host can be running the room. A lease is granted only after it has contested the
// claim, so the order of the two reads matters.
func (r *room) isOnlyInstance() bool {
	return r.host.lease.Granted() && r.claimed.State() != claim.Contested
}

// awaitsVerdict reports whether the room is paused until the store says whose it is. In an outage it plays on, like all rooms.
func (r *room) awaitsVerdict() bool {
	return r.claimed.State() == claim.Contested && r.host.lease.Granted()
}

// stepContested replaces a step while the room awaitsVerdict. It handles only the host's events, one of which is the verdict.
func (r *room) stepContested(now time.Time) error {
	if err := r.handleInternal(now); err != nil {
		return err
	}
	if r.awaitsVerdict() {
		r.timer.Set(now, now.Add(maxRetryDelay), false) // to notice an outage
	} else {
		r.box.Wake()
	}
	return r.failed()
}

// responseOf classifies the result of a hand-off, or of a request for a new claim.
func responseOf(err error) claim.Event {
	switch {
	case err == nil:
		return claim.Granted
	case claimer.IsDenial(err):
		return claim.Denied
	case errors.Is(err, move.ErrUnanswered):
		return claim.Unanswered
	}
	return claim.Failed
}

// request runs a request that changes the claim in the background, and posts its result as an event of the given kind.
func (r *room) request(response eventKind, call func(context.Context) (grant, error)) {
	r.claimed.Requested()
	r.host.table.running.Go(func() {
		g, err := call(r.ctx)
		r.post(event{kind: response, eventData: &eventData{grant: &g, err: err}})
	})
}
