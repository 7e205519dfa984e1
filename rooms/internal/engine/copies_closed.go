package engine

import (
	"fmt"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/repair"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// copyOfClosed returns a function that keeps a copy of a room that the game has closed, as it would be if it were open.
// Only the room's loop may call copyOfClosed.
func (r *room) copyOfClosed() (keep func()) {
	h, claim := r.host, r.claim
	if !r.calls.closedItself || !h.Copies.Lasts(r.kind, claim) {
		return func() {}
	}
	body, version, err := r.actor.EncodeReopened()
	c := repair.Copy{Cause: api.CauseEnd, Why: fmt.Sprintf("build %s has closed it: %s", h.Supervisor.quarantine.build, r.close.end.text)}
	return func() {
		if err == nil {
			c.StoredCopy, err = encodeCopy(claim, version, h.clock.At(time.Now()), body)
		}
		if err == nil {
			err = h.Copies.Keep(h.table.runCtx(), c)
		}
		if err != nil {
			h.log.Warn().Err(err).Str("room", string(claim.Room)).Msg("failed to keep a copy of a closed room")
		} else {
			h.log.Info().Str("room", string(claim.Room)).Msg("the game has closed a room: its original is archived")
		}
	}
}

// settleOriginal returns the state and the journal with which an original of the given incarnation is put back. What this
// build cannot read stays as it is, because it may be another build's.
func settleOriginal(from wire.Incarnation, state []byte, j snapshot.Journal) ([]byte, snapshot.Journal) {
	if len(j.Entries) > 0 {
		if entries, err := actor.SettleJournal(j.Entries, from); err == nil {
			j.Entries = entries
		}
	} else if at, body, err := openState(state); err == nil {
		if body, err = actor.SettleCheckpoint(body, from); err == nil {
			state = sealState(nil, at, body)
		}
	}
	return state, j
}
