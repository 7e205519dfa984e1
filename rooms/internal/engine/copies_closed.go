package engine

import (
	"context"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/internal/base/userroom"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms/internal/manage/copies"
	"github.com/limpet-games/limpet/rooms/internal/manage/stored"
	"github.com/limpet-games/limpet/snapshot"
)

// copyOfClosed returns a function that keeps the copy of a closed room, if it gets one. Only the room's loop may call
// copyOfClosed.
func (r *room) copyOfClosed(claim snapshot.Claim) (keep func(context.Context)) {
	h, c := r.host, copies.Copy{Cause: api.CauseEnd, Change: r.actor.ClosedBy()}
	to, hasFailedMessage := r.actor.FailedMessage()
	mayBeErased := !r.actor.ClosedItself() && (r.kind.PerUser || r.kind.Name == userroom.AccountKind)
	if hasFailedMessage = hasFailedMessage && !mayBeErased; hasFailedMessage {
		h.Supervisor.Troubles.noteEnded(r.id, to)
	}
	switch {
	case c.Change != "":
		c.Why = stored.ClosedByOperator + r.close.end.text
	case hasFailedMessage:
		c.Why = "it has closed, and its message to " + to + " has failed"
	case r.actor.ClosedItself() && h.Copies.Lasts(r.kind, claim):
		c.Why = fmt.Sprintf("build %s has closed it: %s", h.Supervisor.quarantine.build, r.close.end.text)
	default:
		return func(context.Context) {}
	}
	body, version, err := r.actor.EncodeCopy()
	return func(ctx context.Context) {
		if err == nil {
			c.StoredCopy, err = copies.Encode(claim, version, h.clock.At(time.Now()), body)
		}
		if err == nil {
			err = h.Copies.KeepEnd(ctx, c)
		}
		if err != nil {
			h.log.Warn().Err(err).Str("room", string(claim.Room)).Msg("failed to keep a copy of a closed room")
		} else {
			h.log.Info().Str("room", string(claim.Room)).Msg("room has closed: a copy is kept")
		}
	}
}
