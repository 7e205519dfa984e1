package rooms

import (
	"log/slog"
	"math/rand/v2"
	"time"
)

// Room is the handler's interface to its room. Use it only during calls of the
// handler, and never from another goroutine.
type Room interface {
	// Kind and Name return the two parts of the room's ID, KIND/NAME.
	Kind() string
	Name() string
	// Now returns the time of the current event, in UTC. Use it instead of time.Now.
	// It never decreases, and the difference between two results is the elapsed time,
	// even across changes of the system clock, migrations and restores.
	//
	// If the state holds deadlines, implement [Recoverer], which stops this clock
	// during an outage.
	Now() time.Time
	// Rand returns the room's random number generator. Its state is saved with
	// the room.
	Rand() *rand.Rand
	// Log returns a logger that writes to the host's log and adds the room's ID.
	Log() *slog.Logger

	// Members iterates over all members, including disconnected ones, in the
	// order in which they joined:
	//
	//	for m := range r.Members { ... }
	Members(yield func(Member) bool)
	// Member returns the member with the given ID, or nil.
	Member(id MemberID) Member
	// Len returns the number of members, including disconnected ones.
	Len() int

	// All, AllBut and Only select the recipients of a message. AllBut also leaves out
	// m's user, in her other tabs and as a spectator.
	All() Audience
	AllBut(m Member) Audience
	Only(m ...Member) Audience

	// SetTimer schedules a call of [Timed.Timer] with name after d. The call
	// happens at the first tick after that, or on time in a room without ticks.
	// It replaces any timer with the same name.
	//
	// Timers are saved with the room. A timer that expired while the room was
	// down fires when the room has started and its members are back with their
	// inputs; use [SetAlarm] to start it. SetTimer panics
	// if the handler does not implement Timed or if more than [MaxTimers] timers
	// would be set.
	SetTimer(name string, d time.Duration)
	// StopTimer cancels the named timer or alarm, if it is set.
	StopTimer(name string)

	// Durable calls f, like any other callback, so that nothing that f sends or changes
	// is seen before everything up to now is durable. Use it in a room with ticks, for
	// messages such as "your trade is saved". A response needs no such call.
	//
	// With Checkpoint, f is called after a checkpoint that is taken immediately. It is
	// not called if the room crashes first, and can be lost around a store outage. With
	// Journal, all output waits for the store, so f is called right after the current
	// event, and saved together with it. With None, f is called then too.
	//
	// A room calls f before it migrates, unloads or stops, but not if it ends first.
	// Durable panics if more than [MaxBarriers] functions would be pending.
	Durable(f func())

	// Labels returns a copy of the labels that matchmaking and room lists use. A
	// room that was created by matchmaking starts with the requested labels,
	// including its pool in the label "pool". Pools partition the rooms of a kind,
	// for example by region or league. Labels are saved with the state.
	Labels() map[string]string
	// SetLabels replaces the labels. The pool is kept if labels does not specify
	// one. A key or value is cut to [MaxLabelBytes]. Of more than [MaxLabels] labels,
	// the pool and the first in the order of their keys are kept. Both are logged.
	SetLabels(labels map[string]string)
	// SetLocked sets whether the room rejects new members.
	//
	// A lock also keeps out players for whom a seat is reserved. Disconnected members
	// can still resume.
	SetLocked(locked bool)
	// SetPrivate sets whether the room is hidden from matchmaking and room lists.
	// A private room can still be joined by name, unless the backend has created it
	// and issued a ticket for it.
	//
	// A new room is private, unless quick play or a [Transfer] with To.Find has
	// created it, or the backend has asked for a public one.
	SetPrivate(private bool)
	// Kick removes a member and calls Leave for it. The player receives at most
	// 256 bytes of reason.
	//
	// A member that is [InTransit] stays until its transfer has an outcome, and is
	// kicked only if that fails. So delete a member's data in Leave, not after Kick.
	Kick(m Member, reason string)
	// Close ends the room permanently and calls Leave for every member. The
	// players receive at most 256 bytes of reason.
	Close(reason string)
}

// Limits per room.
const (
	MaxTimers     = 256  // timers set at the same time
	MaxBarriers   = 1024 // pending functions of Room.Durable
	MaxLabels     = 16
	MaxNumbers    = 16 // metrics per call of Measure
	MaxLabelBytes = 64 // length of a label key, a label value or a metric name
)

// MemberID identifies a member. It is stable for the whole membership, across
// reconnects and restores, and is never reused.
type MemberID uint64

// Member is a player's membership in a room. Members can be compared with ==.
// In the state, store a member's ID instead of the Member.
type Member interface {
	Audience
	// ID returns the member's ID.
	ID() MemberID
	// User returns the user name under which the member was admitted, or "" if it
	// is anonymous.
	User() string
	// Claims returns the game-specific JSON object from the token of the member's
	// connection, or nil if there is none. Only journaled rooms save claims: in
	// others they are nil after a restore, until the member reconnects. The caller
	// must not modify the result.
	Claims() []byte
	// Seat returns the seat named by the token with which the member joined (the
	// claim limpet.seat), or "" if the token names none. No two members have the
	// same seat, even after a restore.
	Seat() string
	// Connected reports whether the member has a connection. It returns false
	// during the grace period after a disconnect, but not because a host or
	// gateway has failed; see [Dropper].
	Connected() bool
}

// Audience is a set of members to send messages to. A payload is copied before
// the call returns. A payload larger than 64 KiB is dropped, and an error is
// logged.
//
// Reliable messages are delivered exactly once and in order, even across
// reconnects, within the limits of [Kind.ResumeMessages] and
// [Kind.ResumeBytes]. Latest and Ephemeral are cheaper, and are meant for data
// that is soon outdated. Neither overtakes an earlier reliable message.
type Audience interface {
	// Send sends a reliable message. To send a Go value, use [Tell].
	Send(payload []byte)
	// Latest sends a message that replaces any queued message with the same key.
	// Use it for values such as a position or a score.
	Latest(key uint32, payload []byte)
	// Ephemeral sends a message that is dropped if a queue on its path is full.
	Ephemeral(payload []byte)
}
