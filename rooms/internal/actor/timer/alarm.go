package timer

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/clock"
	"github.com/limpet-games/limpet/rooms/internal/actor/deadline"
	"github.com/limpet-games/limpet/rooms/internal/actor/game"
	"github.com/limpet-games/limpet/rooms/internal/actor/journal"
	"github.com/limpet-games/limpet/rooms/internal/actor/part"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
)

// maxAlarmYear keeps due times within the range of Unix nanoseconds.
const maxAlarmYear = 2200

// alarms is the state of a room that has had an alarm. The alarms themselves are
// in Set.pending.
type alarms struct {
	removedDue int64          // the earliest due time of the alarms that removal covers
	removal    commit.Promise // of the last alarm that was removed; zero if none was
	unmarked   bool           // an alarm was set since the last journal marker
}

// SetAlarm implements rooms.SetAlarm.
func (s *Set) SetAlarm(name string, at time.Time) error {
	e := s.env
	if err := s.checkAlarm(name, at); err != nil {
		e.Log.Error("alarm not set", slog.String("name", stream.Reason(name)), slog.Any("error", err))
		return fmt.Errorf("set alarm %.70q: %w", name, err)
	}
	if e.ReadOnly || e.Closed() {
		return nil
	}
	due := deadline.NotBefore(at, e.Clock.Now)
	if lag := s.clockLag(); lag > 0 && at.Sub(e.Clock.Shown()) <= clock.MaxLag { // a distant alarm keeps its date
		due = deadline.NotBefore(at.Add(lag), e.Clock.Now)
		s.noteIfLate(name, due)
	}
	if s.alarms == nil {
		s.alarms = new(alarms)
		if e.Commit.Journaling() { // builds without alarms look only at the checkpoint before they expire a room
			e.Commit.Unjournaled()
		}
	}
	s.stop(name)
	s.add(checkpoint.Timer{Name: name, Due: due.UnixNano(), Alarm: true})
	s.alarms.unmarked = true
	return nil
}

func (s *Set) checkAlarm(name string, at time.Time) error {
	switch {
	case !game.Is[rooms.Timed](s.calls.Game.Handler):
		return fmt.Errorf("handler %T has no method Timer(rooms.Room, string)", s.calls.Game.Handler)
	case !s.env.Commit.Checkpointed():
		return errors.New("the kind's durability is None, so its rooms end when they are unloaded; use SetTimer")
	case at.Year() > maxAlarmYear:
		return fmt.Errorf("the year %d is after %d", at.Year(), maxAlarmYear)
	case len(s.pending) >= rooms.MaxTimers && !slices.ContainsFunc(s.pending, func(t checkpoint.Timer) bool { return t.Name == name }):
		return fmt.Errorf("the limit is %d timers per room", rooms.MaxTimers)
	}
	return nil
}

// removesAlarms reports whether the removal of an alarm is not durable yet.
func (s *Set) removesAlarms() bool { return s.alarms != nil && !s.env.Commit.Durable(s.alarms.removal) }

// noteRemoved notes that t has left s.pending.
func (s *Set) noteRemoved(t checkpoint.Timer) {
	if !t.Alarm {
		return
	}
	if !s.removesAlarms() || t.Due < s.alarms.removedDue {
		s.alarms.removedDue = t.Due
	}
	s.alarms.removal = s.env.Commit.Current()
}

// Needs implements part.Part.
func (s *Set) Needs() (n part.Needs) {
	if s.alarms == nil {
		return n
	}
	if i := slices.IndexFunc(s.pending, func(t checkpoint.Timer) bool { return t.Alarm }); i >= 0 {
		n.Alarm = deadline.InstantOf(time.Unix(0, s.pending[i].Due))
	}
	n.StoredAlarm = n.Alarm
	if s.removesAlarms() {
		n.StoredAlarm = n.Alarm.Earlier(deadline.InstantOf(time.Unix(0, s.alarms.removedDue)))
	}
	return n
}

// MarkJournal records that alarms were set. Builds without alarms cannot decode the entry, so they reject the journal
// instead of dropping the alarms.
func (s *Set) MarkJournal() {
	if s.alarms != nil && s.alarms.unmarked {
		s.env.Note(journal.Entry{Kind: journal.Alarm})
		s.alarms.unmarked = false
	}
}

// StoredNeeds is Needs for a room that is not loaded. It counts a journal's alarms as due, because only a replay can tell
// their times.
func StoredNeeds(b *checkpoint.Body, entries [][]byte) part.Needs {
	n := part.Needs{Flags: part.Due.When(journal.Has(entries, journal.Alarm))}
	for _, i := range b.Alarms {
		n.Alarm = n.Alarm.Earlier(deadline.InstantOf(time.Unix(0, b.Timers[i].Due)))
	}
	return n
}
