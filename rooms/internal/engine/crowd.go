package engine

import (
	"time"

	"github.com/limpet-games/limpet/internal/sys/fault"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/saving"
)

// A crowded host trades delays that no guarantee limits for fewer steps and writes, and for less waiting for those.
const (
	crowd = 800 // members

	// earlyPause is saving.Budget.EarlyPause, and maxEarlyPause is what it grows to.
	earlyPause, maxEarlyPause = 200 * time.Millisecond, 500 * time.Millisecond
	// maxJournalInterval is what the time between checkpoints grows to, in a journaled room without ticks.
	maxJournalInterval = 20 * time.Second
	// lingerFor is how long a journaled room with members keeps a reminder that it no longer needs. Its next work then need not
	// wait for a new one, which would double the time to a response.
	lingerFor = time.Minute - remindAhead
	// behindFrom is the lag from which a tick counts as late.
	behindFrom = 15 * time.Millisecond
	// deferFor is how long an empty room that ticks often defers its ticks.
	deferFor = 500 * time.Millisecond
	// maxBatchTime ends a batch of deferred ticks that have become expensive.
	maxBatchTime = 50 * time.Millisecond
)

func (t *roomTable) crowded() bool { return t.crowdSize() > crowd }

func (t *roomTable) crowdSize() int64 { return t.members.Load() + fault.Bystanders.Load() }

// budget returns how often the host's rooms may save.
func (t *roomTable) budget() saving.Budget {
	return saving.Budget{
		EarlyPause:      t.stretch(earlyPause, maxEarlyPause),
		JournalInterval: t.stretch(rooms.JournalCheckpoints, maxJournalInterval),
	}
}

// stretch lengthens d, up to most, in proportion to the host's members beyond a crowd.
func (t *roomTable) stretch(d, most time.Duration) time.Duration {
	return min(max(d, d*time.Duration(t.crowdSize())/crowd), most)
}

// tickMode is how a room that ticks often saves steps.
type tickMode uint8

const (
	punctual tickMode = iota // the host is not crowded
	onTicks                  // packets, results of checkpoints and deadlines wait for the next tick
	behind                   // the last tick was also late, so messages wait longer
	deferred                 // nobody sees the ticks, so they run in batches
)

// tickMode returns the mode of a room that has a pacing.
func (r *room) tickMode() tickMode {
	switch {
	case !r.host.table.crowded():
		return punctual
	case r.pacing.light && !r.emptySince.IsZero() && r.kind.MaxSpectators == 0 && r.kind.Durability.Interval() >= 2*deferFor:
		return deferred
	case r.pacing.late:
		return behind
	}
	return onTicks
}

// runDeferredTicks begins a step. It runs each tick at its own time, so that the handler cannot tell that it was deferred. After
// a stall or slow ticks, the remaining ones are caught up or skipped as usual.
func (r *room) runDeferredTicks(now time.Time) error {
	if r.paceMode() != deferred {
		return nil
	}
	due, every := r.actor.NextTick()
	for last := earliest(now, due.Add(deferFor)); r.actor.Paced() && !due.After(last); due = due.Add(every) {
		if r.tick(due); time.Since(now) > maxBatchTime && r.failed() == nil {
			r.pacing.light = false
			break
		}
	}
	return r.failed()
}

// lingeringAt returns when the reminder of a room without work is due, or false if the room keeps none.
func (r *room) lingeringAt(now time.Time) (at time.Time, ok bool) {
	s := &r.reminded
	if !s.held || !r.actor.Journaled() || r.actor.Len() == 0 || !r.host.table.crowded() {
		return time.Time{}, false
	}
	if s.lingers == 0 {
		s.lingers = now.Sub(r.began) + lingerFor
	}
	end := r.began.Add(s.lingers)
	return r.actor.Clock(end).Add(remindAhead), now.Before(end)
}

// lingerEndsAt returns when a lingering reminder is to be deleted, or zero.
func (r *room) lingerEndsAt(now time.Time) time.Time {
	if s := &r.reminded; s.held && s.lingers > now.Sub(r.began) {
		return r.began.Add(s.lingers)
	}
	return time.Time{}
}

// fallsBackOn reports whether a stored reminder with that time would start the room soon enough, if a crash lost the next one.
func (r *room) fallsBackOn(at, now time.Time) bool {
	return at.Sub(r.actor.Clock(now)) <= lingerFor+remindAhead && r.actor.Journaled() && r.actor.Len() > 0 && r.host.table.crowded()
}
