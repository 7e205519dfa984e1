// Package timer holds a room's timers and alarms.
//
// An alarm is a timer for which the host keeps a reminder in the store. The reminder must be due in time for the stored state
// too, so an alarm that has fired or was stopped still counts until that is durable.
//
// Invariant: there is at most one timer of each name, and they fire in the order of their times and names.
package timer

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/call"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/env"
	"github.com/limpet-games/limpet/rooms/internal/actor/game"
	"github.com/limpet-games/limpet/rooms/internal/actor/part"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
)

// Deliverer passes timers to the handler; see package retry.
type Deliverer interface {
	// Timer calls the handler, or keeps the call if it has failed before.
	Timer(checkpoint.Timer)
	// CancelTimer drops such a kept call.
	CancelTimer(name string)
}

// Set is the part for timers.
type Set struct {
	part.Base
	env     *env.Env
	calls   *call.Caller
	deliver Deliverer

	pending []checkpoint.Timer // earliest first
	firing  []checkpoint.Timer // due and about to run; empty between events
	alarms  *alarms            // nil until needed
	late    *lateTimers        // nil until needed
	spins   uint16             // consecutive runs of timers that have left a timer due
}

// NewSet returns a set without timers.
func NewSet(e *env.Env, calls *call.Caller, deliver Deliverer) Set {
	return Set{env: e, calls: calls, deliver: deliver}
}

// InUse reports whether the set has duties.
func (s *Set) InUse() bool { return len(s.pending) > 0 || s.alarms != nil }

func compare(t, u checkpoint.Timer) int {
	return cmp.Or(cmp.Compare(t.Due, u.Due), cmp.Compare(t.Name, u.Name))
}

// SetTimer implements rooms.Room. A negative d counts as 0.
func (s *Set) SetTimer(name string, d time.Duration) {
	if !game.Is[rooms.Timed](s.calls.Game.Handler) {
		panic(fmt.Errorf("timer %.70q: handler %T has no method Timer(rooms.Room, string)", name, s.calls.Game.Handler))
	}
	if s.env.ReadOnly {
		return
	}
	s.stop(name)
	if len(s.pending) >= rooms.MaxTimers {
		panic(fmt.Errorf("timer %.70q: the limit is %d timers per room", name, rooms.MaxTimers))
	}
	due := s.env.Clock.Now.Add(max(d, 0))
	s.add(checkpoint.Timer{Name: name, Due: due.UnixNano()})
	s.noteIfLate(name, due)
}

func (s *Set) add(t checkpoint.Timer) {
	i, _ := slices.BinarySearchFunc(s.pending, t, compare)
	s.pending = slices.Insert(s.pending, i, t)
	s.env.Commit.Changed()
}

// StopTimer cancels a timer, even if it is already due and queued behind
// others.
func (s *Set) StopTimer(name string) {
	if !s.env.ReadOnly {
		s.stop(name)
	}
}

func (s *Set) stop(name string) {
	s.deliver.CancelTimer(name)
	is := func(t checkpoint.Timer) bool { return t.Name == name }
	if i := slices.IndexFunc(s.pending, is); i >= 0 {
		s.noteRemoved(s.pending[i])
		s.pending = slices.Delete(s.pending, i, i+1)
		s.env.Commit.Changed()
	}
	if i := slices.IndexFunc(s.firing, is); i >= 0 {
		s.firing = slices.Delete(s.firing, i, i+1)
	}
}

// Due returns the time of the first timer, or zero.
func (s *Set) Due() time.Time {
	if len(s.pending) == 0 {
		return time.Time{}
	}
	return time.Unix(0, s.pending[0].Due)
}

// Fire runs the timers that are due, but not those set in the meantime. Otherwise a timer that resets itself with no delay
// would block the room.
func (s *Set) Fire() {
	now, n := s.env.Clock.Now.UnixNano(), 0
	for n < len(s.pending) && s.pending[n].Due <= now {
		s.noteRemoved(s.pending[n])
		n++
	}
	if n == 0 {
		return
	}
	if s.late != nil { // the handler's time advances, because a timer must not seem early
		s.late.list = nil
	}
	s.firing = append(s.firing[:0], s.pending[:n]...)
	s.pending = slices.Delete(s.pending, 0, n)
	s.env.Commit.Changed()
	for s.env.Runs() && len(s.firing) > 0 {
		t := s.firing[0]
		s.firing = slices.Delete(s.firing, 0, 1)
		s.deliver.Timer(t)
	}
	s.countSpin()
}

// Each iterates over the names and times of the pending timers and alarms, the earliest first.
func (s *Set) Each(yield func(string, time.Time) bool) {
	for _, t := range s.pending {
		if !yield(t.Name, time.Unix(0, t.Due).UTC()) {
			return
		}
	}
}

// Pending returns them as a checkpoint has them. The result must not be modified.
func (s *Set) Pending() []checkpoint.Timer { return s.pending }

const (
	// maxSpins is how often in a row timers may set a timer that is already due, which they
	// may need to catch up. After that, a room without ticks runs them every spinPause.
	maxSpins  = 1000
	spinPause = 100 * time.Millisecond
)

// countSpin is called after timers have run.
func (s *Set) countSpin() {
	switch {
	case len(s.pending) == 0 || s.pending[0].Due > s.env.Clock.Now.UnixNano() || s.env.Ticks.On:
		s.spins = 0
	case s.spins < maxSpins:
		s.spins++
		if s.spins == maxSpins {
			s.env.Log.Error("timer keeps setting itself in the past: slowing the room's timers down",
				"name", stream.Reason(s.pending[0].Name), "pause", spinPause)
		}
	}
}

// Delay returns how long after Due the room must wait before it calls Fire.
func (s *Set) Delay() time.Duration {
	if s.spins == maxSpins {
		return spinPause
	}
	return 0
}

// Spinning returns the name of a timer that keeps setting itself in the past, and whether there is one.
func (s *Set) Spinning() (name string, ok bool) {
	if s.spins < maxSpins || len(s.pending) == 0 {
		return "", false
	}
	return stream.Reason(s.pending[0].Name), true
}

// Save implements part.Part.
func (s *Set) Save(b *checkpoint.Body) {
	b.Timers = s.pending
	for i, t := range s.pending {
		if t.Alarm {
			b.Alarms = append(b.Alarms, i)
			b.Require(checkpoint.ExtendedFormat)
		}
	}
	if s.removesAlarms() {
		b.RemovedAlarm = s.alarms.removedDue
	}
}

// Restore implements part.Part.
func (s *Set) Restore(b *checkpoint.Body) error {
	switch {
	case b.RemovedAlarm != 0 && s.env.Origin.Migrated(): // after a handover, the store has an older checkpoint
		s.alarms = &alarms{removedDue: b.RemovedAlarm, removal: s.env.Commit.NextCheckpoint()}
	case len(b.Alarms) > 0:
		s.alarms = new(alarms)
	}
	if len(b.Timers) > rooms.MaxTimers {
		return fmt.Errorf("%d timers: the limit is %d per room", len(b.Timers), rooms.MaxTimers)
	}
	for _, t := range b.Timers {
		s.stop(t.Name)
		s.add(t)
	}
	if len(b.Presence.Late) > 0 {
		s.ownLate().list = b.Presence.Late
	}
	return nil
}
