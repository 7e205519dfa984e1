package save

import (
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/timer"
)

const (
	// PauseAfter is the journal lag at which the room pauses.
	PauseAfter = 250 * time.Millisecond
	// DegradeAfter is the journal lag at which a degrading kind continues without its journal.
	DegradeAfter = time.Second

	// Limits on unacknowledged data. Beyond them the room pauses.
	maxLagEntries = 16 << 10
	maxLagBytes   = 1 << 20
	maxGated      = 2 << 20 // bytes of output
)

// Output is a room's output that has not been sent.
type Output interface {
	// Bytes returns its size.
	Bytes() int
	// Open releases all of it from its dependency on the journal.
	Open()
}

// flow is how a journaled room keeps up with the store.
type flow uint32

const (
	flowing    flow = iota
	backlogged      // the room is paused, because too much waits for the store
	stalled         // it is paused because the store is late, which the room treats as an outage
)

// Paused reports whether the room must handle no events, ticks or timers until the store catches up. Any goroutine may
// call it.
func (s *Saver) Paused() bool { return flow(s.journal.flow.Load()) != flowing }

// PausedFor returns the time of the write for which the room is paused, or zero. Any goroutine may call it.
func (s *Saver) PausedFor() (since time.Time) {
	if s.Paused() {
		_, _, since = s.journal.tail.Lag()
	}
	return since
}

// checkLag decides whether the room pauses until the store catches up, or continues without a journal. It returns since
// when the room has waited, or zero.
func (s *Saver) checkLag(now time.Time, out Output) time.Time {
	j := &s.journal
	entries, bytes, since := j.tail.Lag()
	since = timer.Earliest(since, s.owner.ReminderAskedAt())
	if j.overflow != nil {
		since = timer.Earliest(since, j.overflow.since)
	}
	if !s.room.Commit().Journaling() { // nothing waits for the store
		since = time.Time{}
	}

	next, degrades := flowing, s.kind.rooms.Durability.Degrades()
	if entries > maxLagEntries || bytes > maxLagBytes || out.Bytes() > maxGated {
		next = backlogged
	}
	j.wakeAt = time.Time{} // unless it is set below, the store's response wakes a paused room
	if !since.IsZero() {
		switch late := now.Sub(since); {
		case degrades && late >= DegradeAfter:
			s.degrade(now, out)
			next = flowing
		case degrades && late >= PauseAfter:
			next, j.wakeAt = stalled, since.Add(DegradeAfter)
		case late >= PauseAfter:
			next = stalled
		case degrades || next == flowing:
			j.wakeAt = since.Add(PauseAfter)
		}
	}
	s.setFlow(now, next)
	return since
}

// setFlow tells the metrics, the log and the room what has changed for them.
func (s *Saver) setFlow(now time.Time, next flow) {
	was := flow(s.journal.flow.Load())
	if next == was {
		return
	}
	s.journal.flow.Store(uint32(next))
	switch {
	case was == flowing:
		s.kind.metrics.paused.Inc()
		s.log().Debug().Bool("frozen", true).Msg("room paused: journal is lagging")
	case next == flowing:
		s.kind.metrics.paused.Dec()
		s.log().Debug().Bool("frozen", false).Msg("room resumed")
	}
	if was == stalled || next == stalled {
		s.room.Stalled(now, now)
	}
}

// degrade makes the room continue with checkpoints only.
func (s *Saver) degrade(now time.Time, out Output) {
	s.log().Warn().Msg("journal writes are failing: going on with checkpoints alone")
	s.kind.metrics.degraded.Inc()
	s.journal.tail.PauseAndDiscard()
	s.room.Degrade(now)
	out.Open()
	s.journal.needsCheckpoint, s.journal.overflow = false, nil
	s.schedule.SetDue(now)
}

// rejournal ends degraded mode with the next checkpoint. Later entries are sent once that is stored.
func (s *Saver) rejournal() {
	if !s.HasJournal() || s.room.Commit().Journaling() || s.owner.StoreDown() || s.schedule.IsRejected() {
		return
	}
	if s.room.Rejournal() {
		s.dropBase()
		s.log().Info().Msg("journal resumes with the next checkpoint")
	}
}
