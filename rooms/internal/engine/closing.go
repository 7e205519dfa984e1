package engine

import (
	"context"
	"errors"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/actor/record"
	"github.com/limpet-games/limpet/rooms/internal/engine/claim"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// closeRequest is a close that the room's code has requested.
type closeRequest struct {
	cut record.Mark // what the tombstone makes durable
	end endedError
}

// closeRoom writes the tombstone, once. Members learn that the room has ended only after it is stored, unless the kind
// has no durability.
func (r *room) closeRoom(now time.Time, code wire.Code, text string) error {
	if r.Closes() {
		return nil
	}
	r.actor.Ending().Hold(false)
	r.close = &closeRequest{cut: r.actor.Encoder().Mark(), end: endedError{code: code, text: text, told: true}}
	if !r.durable() {
		r.host.table.running.Go(func() {
			ctx, cancel := context.WithTimeout(r.host.table.ctx, r.host.cfg.ClaimTimeout)
			defer cancel()
			if err := r.host.claims.Tombstone(ctx, r.claim); err != nil {
				r.log().Warn().Err(err).Msg("failed to close room in the store; it stays open until it is next requested")
			}
		})
		return r.confirmClose(now)
	}
	if r.claimed.On(r.id, claim.Close) == claim.WriteTombstone {
		r.writeTombstone(r.claim)
	}
	return nil
}

// writeTombstone closes the room in the store in the background, after storing its remaining tasks. The result arrives
// as an event.
func (r *room) writeTombstone(c snapshot.Claim) {
	stored, keep := r.storeLeftTasks(), r.host.cfg.hooks.BeforeClose(Loop{Instance{r}}, c, r.close.end.text)
	r.request(evClosed, func(ctx context.Context) (grant, error) {
		keep(ctx)
		if err := stored.Wait(ctx); err != nil {
			return grant{}, err
		}
		return grant{}, r.host.claims.Tombstone(ctx, c)
	})
}

// hasFenced reports whether a save has failed only because the room's own tombstone was stored first. c is nil if the room
// has not closed.
func (c *closeRequest) hasFenced(err error) bool {
	return c != nil && errors.Is(err, snapshot.ErrFenced)
}

// closed handles the tombstone's result, and returns why the instance ends.
func (r *room) closed(now time.Time, err error) error {
	r.claimed.Responded()
	response := claim.Granted
	if err != nil {
		if r.ctx.Err() != nil { // after a shutdown, the room restarts on another host and is closed there
			return context.Cause(r.ctx)
		}
		response = claim.Denied
	}
	if r.claimed.On(r.id, response) == claim.ConfirmClose {
		return r.confirmClose(now)
	}
	return errFenced
}

// confirmClose tells the members that the room has ended, and returns that as the reason why the instance ends.
func (r *room) confirmClose(now time.Time) error {
	r.actor.Saved(now, r.close.cut)
	r.tasks.Leave(r.host.reminders.runner, r.claim, r.actor)
	r.log().Info().Str("reason", r.close.end.text).Msg("room closed")
	return &r.close.end
}
