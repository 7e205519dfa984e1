// Package reminder decides when a live room writes, postpones and deletes its reminder. That is the record in the store
// which has another host start the room after a crash, for tasks, messages and alarms that no client asks for.
//
// Each instance has a [Keeper], which passes the decisions of a [State] to the host's one [Writer].
//
// State is a pure state machine. The host renews the reminder in the four phases on the right:
//
//	unwritten ─┬─▶ writing ◀──▶ held ◀──▶ lingering
//	  deleted ─┘      ▲           ▲           ▲
//	                  └────── bridging ◀──────┘
//
// Besides, any phase leads to writing if no reminder is early enough, and any but writing to deleted if none is needed.
//
// # Invariants
//
//  1. Work is stored only while [State.Covers] it. The store then has a reminder that is due when the work is, or else
//     the room is bridging.
//  2. A room bridges for at most [BridgeFor], only while it has members, and only with a stored reminder that is due
//     within [MaxDelay].
//  3. A reminder is neither postponed nor deleted while the store may still have work that the room has finished.
//  4. A room without work deletes its reminder, and one that another instance may have left, after [LingerFor] at most.
//
// # Lingering and bridging
//
// A write before each piece of work would double the time to a player's response, and most work ends within milliseconds.
// So a room may keep a late reminder after its work, and rely on that for the next. If the host then crashes, a returning
// member starts the room. Only if none returns does the work wait for the late reminder.
package reminder

import "time"

const (
	// Ahead is how long after its last renewal a reminder is due, at the earliest.
	Ahead = 6 * time.Second
	// MaxDelay is how long a reminder may take to start a room that was bridging.
	MaxDelay = time.Minute
	// LingerFor is how long a reminder is kept without work. It needs no renewal in that time.
	LingerFor = MaxDelay - Ahead
	// BridgeFor is how long work may last before it gets a reminder of its own.
	BridgeFor = time.Second
)

type phase uint8

const (
	unwritten phase = iota // this instance has neither written nor deleted a reminder
	deleted                // it has none any more
	writing                // an earlier reminder is on its way to the store, and work waits for it
	held                   // the stored reminder is early enough for the room's work
	lingering              // the room has no work, and keeps its reminder for the next
	bridging               // the room has new work, which relies on a later reminder
)

// Action is what the host must do with a room's reminder.
type Action uint8

// The actions. Only Write is urgent.
const (
	Keep     Action = iota
	Write           // store it, and then report Facts.Written
	Postpone        // move it to a later time, which saves renewals
	Delete
)

// Facts describes a room at one moment.
type Facts struct {
	// Clock is the room's time.
	Clock time.Time
	// Needed means that the room must be started by At if its host crashes. A zero At means immediately.
	Needed bool
	At     time.Time
	// Unsettled means that the store may still have work that the room has finished.
	Unsettled bool
	// Written means that the store has confirmed the last Write.
	Written bool
	// Stale means that the store may have a reminder from another instance.
	Stale bool
	// Lingers means that the room has members, who will probably wait for further work.
	Lingers bool
}

// State is the state of one instance's reminder. The zero value is that of a new instance. Its methods measure now, and
// the durations that they return, from the instance's start.
type State struct {
	phase phase
	since time.Duration // when the phase began
	due   int64         // of the reminder before any renewal, in Unix milliseconds
}

// Next advances the state, and returns what to do. For Write and Postpone, at is the reminder's new time.
func (s *State) Next(now time.Duration, f Facts) (_ Action, at time.Time) {
	if s.phase == writing && f.Written {
		s.enter(held, now)
	}
	switch {
	case f.Needed && !s.dueBy(f.At):
		return s.advance(now, f)
	case s.phase == writing:
		return Keep, at
	case f.Needed:
		return s.hold(now, f)
	case s.mayLinger(now, f):
		return s.linger(now, f)
	case f.Unsettled:
		if s.phase == bridging { // it has lost its members
			s.enter(held, now)
		}
	case s.exists() || f.Stale:
		s.enter(deleted, now)
		return Delete, at
	}
	return Keep, at
}

// advance handles work for which the reminder is missing or too late.
func (s *State) advance(now time.Duration, f Facts) (Action, time.Time) {
	if s.mayBridge(now, f) {
		s.enter(bridging, now)
		return Keep, time.Time{}
	}
	s.enter(writing, now)
	return s.move(Write, f.At)
}

// hold handles work for which the reminder is early enough. A room may move its alarm in every event, and an early
// reminder costs only renewals, so it is postponed only if that doubles its distance.
func (s *State) hold(now time.Duration, f Facts) (Action, time.Time) {
	s.enter(held, now)
	if f.Unsettled || f.At.IsZero() || f.At.Sub(f.Clock)/2 <= s.dueIn(f.Clock) {
		return Keep, time.Time{}
	}
	return s.move(Postpone, f.At)
}

// linger postpones the reminder of a room without work, but only when it would otherwise have to be renewed.
func (s *State) linger(now time.Duration, f Facts) (Action, time.Time) {
	s.enter(lingering, now)
	if f.Unsettled || s.dueIn(f.Clock) > Ahead {
		return Keep, time.Time{}
	}
	return s.move(Postpone, f.Clock.Add(MaxDelay))
}

func (s *State) mayBridge(now time.Duration, f Facts) bool {
	if !f.Lingers || s.hasLasted(bridging, BridgeFor, now) {
		return false
	}
	return s.exists() && s.phase != writing && s.dueIn(f.Clock) <= MaxDelay
}

func (s *State) mayLinger(now time.Duration, f Facts) bool {
	return f.Lingers && s.exists() && !s.hasLasted(lingering, LingerFor, now)
}

func (s *State) enter(p phase, now time.Duration) {
	if s.phase != p {
		s.phase, s.since = p, now
	}
}

func (s *State) hasLasted(p phase, d, now time.Duration) bool {
	return s.phase == p && now-s.since >= d
}

func (s *State) move(a Action, to time.Time) (Action, time.Time) {
	s.due = to.UnixMilli()
	return a, to
}

// exists reports whether the instance has a reminder, which may not be stored yet.
func (s *State) exists() bool { return s.phase != unwritten && s.phase != deleted }

// dueBy reports whether the reminder is early enough for a start at the given time.
func (s *State) dueBy(at time.Time) bool { return s.exists() && s.due <= at.UnixMilli() }

// dueIn returns how long the reminder takes at most to become due, if its renewals end now.
func (s *State) dueIn(clock time.Time) time.Duration {
	return time.Duration(max(s.due-clock.UnixMilli(), Ahead.Milliseconds())) * time.Millisecond
}

// Covers reports whether work may be stored for which the room must be started by at. written is Facts.Written.
func (s *State) Covers(at time.Time, written bool) bool {
	return s.phase == bridging || (written && s.dueBy(at))
}

// WritingSince returns since when the room has been waiting for a Write, or false if Next has seen it confirmed.
func (s *State) WritingSince() (time.Duration, bool) { return s.since, s.phase == writing }

// WakeAt returns when Next must be called although no fact has changed, or false if it need not be.
func (s *State) WakeAt(now time.Duration, clock time.Time) (at time.Duration, ok bool) {
	switch s.phase {
	case bridging:
		at = s.since + BridgeFor
	case lingering:
		at = min(s.since+LingerFor, now+s.dueIn(clock)-Ahead)
	}
	return at, at > now // a time that has passed waits for the room to settle
}

// Touch records that the instance has written its last reminder, which Next does not decide.
func (s *State) Touch() {
	if s.phase == unwritten {
		s.phase = deleted
	}
}

// Touched reports whether the instance has ever written or deleted a reminder.
func (s *State) Touched() bool { return s.phase != unwritten }
