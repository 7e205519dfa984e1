package stored

import (
	"bytes"
	"context"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/journal"
	"github.com/limpet-games/limpet/rooms/internal/save/envelope"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// unarchivedDelay is the time for the rest of an unarchived room to be written, before its reminder is due.
const unarchivedDelay = time.Second

// prepareUnarchived stores the reminder of a room that is being unarchived, if it may have work, and returns its state.
// It may add to the journal.
func (s *Rooms) prepareUnarchived(ctx context.Context, c snapshot.Claim, state []byte, j *snapshot.Journal) ([]byte, error) {
	idle := false // a state that this build cannot read may be another build's
	if at, body, err := envelope.OpenState(state); err == nil || state == nil {
		content, err := actor.InspectCheckpoint(body)
		hasWork := content.Unfinished || content.Exchanges || !content.Alarm.IsZero()
		idle = err == nil && !hasWork && len(j.Entries) == 0
		// Delayed copies of the messages that have failed in the meantime must not be accepted.
		last, _, rest := journal.Fold(body, 0, j.Entries)
		raise := func(b []byte) (_ []byte, err error) {
			if len(rest) == 0 && bytes.Equal(b, last) { // a replay needs the deferred messages
				if b, err = checkpoint.FailDeferred(b); err != nil {
					return nil, err
				}
			}
			return checkpoint.RaiseMessageFloor(b, s.cfg.Host.Now().Add(unarchivedDelay))
		}
		if raised, entries, err := journal.Amend(body, j.Entries, raise); err == nil {
			state, j.Entries = envelope.SealState(nil, at, raised), entries
		}
	}
	if idle {
		return state, nil
	}
	return state, s.cfg.Claims.Remind(ctx, c, s.cfg.Host.Now().Add(unarchivedDelay))
}

// settleCopy returns the state and the journal with which a copy of the given incarnation is put back. What this
// build cannot read stays as it is, because it may be another build's.
func settleCopy(from wire.Incarnation, state []byte, j snapshot.Journal) ([]byte, snapshot.Journal) {
	if len(j.Entries) > 0 {
		if entries, err := journal.Settle(j.Entries, from); err == nil {
			j.Entries = entries
		}
	} else if at, body, err := envelope.OpenState(state); err == nil {
		if body, err = checkpoint.Settle(body, from); err == nil {
			state = envelope.SealState(nil, at, body)
		}
	}
	return state, j
}
