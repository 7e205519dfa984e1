package save

import "time"

// This file schedules the first save of an instance that does not simply start from the store. Its methods must be called
// before the room's loop runs.

const (
	// FailoverPause is the least time by which [Saver.PostponeFirst] postpones a save. It is at most twice that.
	FailoverPause = 3 * time.Second
	// adoptedSpread is the time within which idle rooms are saved after a handover.
	adoptedSpread = 30 * time.Second
)

// PostponeFirst is for a room that is restored along with many others, which its checkpoint would delay.
func (s *Saver) PostponeFirst(began time.Time) {
	if s.HasJournal() || s.room.Calls().HasStart() { // what Start changes may differ next time
		return
	}
	s.schedule.Postpone(began.Add(max(s.spread(s.interval()), FailoverPause+s.spread(FailoverPause))))
	s.afterFailover = true
}

// AwaitsFailover reports whether PostponeFirst has postponed the first save, and nothing has happened in the room since.
// The room's loop may call it.
func (s *Saver) AwaitsFailover() bool { return s.afterFailover && s.asStored() }

// Adopted is for a room that was handed over in memory. unsaved is what [Saver.Unsaved] reported in the previous process.
func (s *Saver) Adopted(now time.Time, unsaved bool) {
	switch {
	case unsaved && s.durable():
		s.schedule.Missing()
		s.changed = now
		s.journal.needsCheckpoint = s.HasJournal() // it was running without its journal
	case !s.HasJournal():
		// The store is up to date. Saving all rooms simultaneously would delay those that are still to be adopted.
		s.schedule.SetDue(now.Add(s.interval()))
		s.schedule.Postpone(now.Add(s.spread(adoptedSpread)))
	}
}

// Reclaimed is for a room that continues from memory under a new claim, for which the store has nothing yet.
func (s *Saver) Reclaimed(now time.Time) {
	s.retryWhole(now)
	s.journal.needsCheckpoint = s.HasJournal()
	s.PauseJournal() // the stored journal may end at the same number but differ
}
