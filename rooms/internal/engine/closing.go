package engine

import (
	"context"
	"errors"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// closeState is the state of a close that the room's code requested. The loop owns it.
type closeState struct {
	asked bool                 // the tombstone is in flight, or waits for a reclaim
	cut   actor.CheckpointMark // what it makes durable
	end   endedError
}

// closeRoom writes the tombstone, once. Members learn that the room has ended only after it is stored, unless the kind
// has no durability.
func (r *room) closeRoom(now time.Time, code wire.Code, text string) error {
	if r.close.asked {
		return nil
	}
	r.actor.HoldAnnouncement(false)
	r.close = closeState{asked: true, cut: r.actor.Mark(), end: endedError{code: code, text: text, told: true}}
	if !r.durable() {
		r.host.table.running.Go(func() {
			ctx, cancel := context.WithTimeout(r.host.table.ctx, r.host.cfg.ClaimTimeout)
			defer cancel()
			if err := r.host.claims.tombstone(ctx, r.claim); err != nil {
				r.log().Warn().Err(err).Msg("failed to close room in the store; it stays open until it is next requested")
			}
		})
		return r.closed(now, nil)
	}
	if !r.save.reclaiming { // otherwise it is written under the new claim
		r.writeTombstone(r.claim)
	}
	return nil
}

// writeTombstone closes the room in the store in the background, after storing its remaining tasks. The result arrives
// as an event.
func (r *room) writeTombstone(c snapshot.Claim) {
	stored, keep := r.storeLeftTasks(), r.host.Originals.ofClosed(r)
	r.host.table.running.Go(func() {
		keep()
		err := stored.wait(r.ctx)
		if err == nil {
			err = r.host.claims.tombstone(r.ctx, c)
		}
		r.post(event{kind: evClosed, eventData: &eventData{err: err}})
	})
}

// fencedByOwnClose reports whether a save has failed only because the room's own tombstone was stored first.
func (r *room) fencedByOwnClose(err error) bool {
	return r.close.asked && errors.Is(err, snapshot.ErrFenced)
}

// closed handles the tombstone's result and ends the instance. If the host is shutting down, the instance stays: the
// room restarts on another host and is closed there.
func (r *room) closed(now time.Time, err error) error {
	switch {
	case err == nil:
		r.actor.Saved(now, r.close.cut)
		r.leaveTasks()
		r.log().Info().Str("reason", r.close.end.text).Msg("room closed")
		return &r.close.end
	case errors.Is(err, snapshot.ErrFenced), errors.Is(err, snapshot.ErrBadRequest):
		return errFenced
	}
	return nil
}
