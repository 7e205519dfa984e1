package save

import "time"

// This file saves a room again although it has not changed, because the store may have lost its last save.

// RequestRepeat makes the room repeat its last checkpoint in its next step. Any goroutine may call it.
func (s *Saver) RequestRepeat() { s.repeatDue.Store(true) }

// takeRepeat makes the room repeat its last checkpoint if that is due, and reports whether it has. A room that has changed
// will replace that checkpoint anyway.
func (s *Saver) takeRepeat(now time.Time) bool {
	due := s.repeatDue.Load() && s.repeatDue.Swap(false)
	if !due || s.InFlight() || s.room.Dirty() {
		return false
	}
	s.room.Commit().Changed()
	s.schedule.SetDue(now)
	return true
}

// saveAgainSpread is the period over which the saves are spread after a data loss.
const saveAgainSpread = 300 * time.Millisecond

// SaveAgain saves the whole room soon, whether or not it has changed.
func (s *Saver) SaveAgain(now time.Time) {
	s.room.Commit().Changed()
	s.dropBase()
	s.schedule.SetDue(now.Add(s.spread(saveAgainSpread)))
}
