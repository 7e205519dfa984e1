package save

import (
	"fmt"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/timer"
	"github.com/limpet-games/limpet/rooms/internal/actor/call"
)

// A room's checkpoint and its journal together stay within the store's limit on a checkpoint. So whatever a journal has
// confirmed loads quickly, and can be saved again. Entries that would exceed the limit, or whose result cannot be encoded,
// wait for a checkpoint to replace them. If the store rejects that, the action that has led to them fails.

// overflow describes entries that wait for a checkpoint.
type overflow struct {
	since time.Time
	cause call.Cause
	entry uint64 // one of the write that has the cause
}

// saved records that a checkpoint has replaced the entries up to number n, and others still wait.
func (o *overflow) saved(n uint64) {
	o.since = time.Now()
	if n >= o.entry {
		o.cause = call.Cause{}
	}
}

// hold keeps further entries from the store until it has taken a checkpoint.
func (j *journal) hold(cause call.Cause, entry uint64) {
	if j.overflow == nil {
		j.overflow, j.needsCheckpoint = &overflow{since: time.Now()}, true
		j.wakeAt = timer.Earliest(j.wakeAt, j.overflow.since.Add(PauseAfter))
		j.tail.Pause()
	}
	if j.overflow.cause.IsZero() {
		j.overflow.cause, j.overflow.entry = cause, entry
	}
}

// stopConfirming handles a rejected checkpoint of a journaled room. Unless an action is the cause, the room then stands still
// as in a store outage.
func (s *Saver) stopConfirming(why error) {
	if !s.Journaling() {
		return
	}
	if o := s.journal.overflow; o != nil && !o.cause.IsZero() {
		s.room.Calls().Fail(o.cause, fmt.Errorf("the room cannot be saved after this action: %w", why))
		return
	}
	s.journal.hold(call.Cause{}, 0)
}
