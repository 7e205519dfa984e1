package save

import (
	"time"

	"github.com/limpet-games/limpet/rooms"
)

// This file describes a room to its schedule, which decides when it is saved.

// facts returns the room's facts, or false if it wants no checkpoint. Most steps then need not gather them.
func (s *Saver) facts(journalSuffices bool) (f facts, wanted bool) {
	f.Changes, f.Journal = unchanged, s.journalNeed()
	if !journalSuffices {
		f.Changes = s.changes()
	}
	if !s.durable() || !s.schedule.Wanted(f.Changes, f.Journal) {
		return f, false
	}
	f.Waiter, f.TicksOften = s.waiter(), s.room.Lifetime().Paced()
	f.Blocked = !s.owner.HoldsClaim() || s.owner.AwaitsReminder()
	f.Interval, f.NextTick = s.interval(), s.owner.NextSharedTick()
	return f, true
}

func (s *Saver) changes() changes {
	switch {
	case s.room.Changed():
		return changed
	case s.room.Dirty():
		return onlyStarted
	}
	return unchanged
}

func (s *Saver) waiter() waiter {
	switch {
	case !s.room.Urgent():
		return nobody
	case !s.room.UrgentForMessages():
		return confirmationWaits
	case s.room.PlayerAwaitsMessages():
		return playerWaits
	}
	return mailWaits
}

func (s *Saver) journalNeed() journalNeed {
	switch j := &s.journal; {
	case j.tail == nil:
		return notNeeded
	case j.overflow != nil:
		return neededNow
	case j.needsCheckpoint || j.entries > cutEntries || j.bytes > max(cutBytes, s.base.Bytes()):
		return neededSoon
	}
	return notNeeded
}

// journalSuffices reports whether a periodic save would add nothing to the journal, and can be left out. A store that does
// not name its server still gets one, because the repeat of that save is what finds entries that it has lost.
func (s *Saver) journalSuffices(now time.Time) bool {
	return s.journalKeepsUp() && s.room.ResultIsCurrent() && s.mayBuildOnBase(now) && !s.kind.cfg.Rewrites.Anonymous()
}

// nextInterval returns the time from a checkpoint that is encoded now to the next periodic one.
func (s *Saver) nextInterval() time.Duration {
	if s.room.Commit().Journaling() && !s.room.Ticks().On {
		return s.kind.Budget().Stretch(rooms.JournalCheckpoints)
	}
	return s.interval()
}

// asStored reports whether the room started from the stored state, and only the start itself can have changed it.
func (s *Saver) asStored() bool { return s.schedule.Postponed(s.changes()) }
