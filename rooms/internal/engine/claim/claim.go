// Package claim is the state machine of the claim under which an instance of a room runs. It has no clock and does no I/O.
//
//	          ┌──> HandingOff ──────────────────────────┐
//	          │        v                                v               ┌──> Unloaded
//	Held <────┴──> Replacing ───────────────────────> Spent ──> Ended ──┤
//	  │                v                                ^               └──> Departed
//	  │            ReplacingToClose ──> Closing ────────┘
//	  └────────────────────────────────────^
//
// The drawing leaves out that another host's claim leads to Spent, that an instance can end in any state, and that HandingOff
// and Replacing each have a contested twin.
//
// These invariants hold:
//
//  1. At most one request that changes the claim is in flight: a hand-off, a new claim or a tombstone. One is in flight
//     exactly in the states that are [State.Pending].
//  2. Once the store has executed that request, it fences the old claim, just as if another host had taken the room. So
//     [Fenced] and [Lost] decide nothing in a pending state. Only the response to the request does. Until then a fenced
//     room does not play on: it is contested, or has closed.
//  3. An instance that returns to Held asks the store about its claim again, because of what it may have ignored. A
//     contested one never returns.
//  4. Only in Held does an instance schedule a checkpoint, unload or migrate.
//  5. A close is never forgotten: no state that is [State.Closes] leads back to Held, or to a successor.
//  6. An instance that has ended stays ended.
package claim

import "fmt"

// State is what an instance knows about its claim.
type State uint8

const (
	// Held means that the claim is valid, as far as the instance knows. An instance starts in this state.
	Held State = iota
	// HandingOff means that the claim is being passed to the target of a migration. The room is paused.
	HandingOff
	// HandOffContested is HandingOff after the store has fenced the old claim.
	HandOffContested
	// Replacing means that a new claim for this host has been requested. The room runs, but schedules no checkpoint.
	Replacing
	// Contested is Replacing after the store has fenced the old claim. Another host may run the room, so it is paused.
	Contested
	// ReplacingToClose means that the room closed while Replacing. Its tombstone waits, because it must name the valid claim.
	ReplacingToClose
	// Closing means that the tombstone is being written.
	Closing
	// Spent means that the claim is no longer valid. The instance ends within its current step.
	Spent
	// Ended means that the instance takes no more events. It may have changes that the store lacks.
	Ended
	// Unloaded is Ended for an idle room of which the store lacks nothing.
	Unloaded
	// Departed is Ended for a room that has closed or migrated, so that this host has nothing of it to lose.
	Departed

	// States is the number of states.
	States
)

// String returns the state's name.
func (s State) String() string {
	return [States]string{"Held", "HandingOff", "HandOffContested", "Replacing", "Contested", "ReplacingToClose", "Closing",
		"Spent", "Ended", "Unloaded", "Departed"}[s]
}

// Pending reports whether a request that changes the claim is in flight.
func (s State) Pending() bool { return s.HandsOff() || s.Replaces() || s.Closes() }

// HandsOff reports whether the claim is being passed to another host.
func (s State) HandsOff() bool { return s == HandingOff || s == HandOffContested }

// Replaces reports whether the instance waits for the claim of its successor on this host.
func (s State) Replaces() bool { return s == Replacing || s == Contested }

// Closes reports whether the room's tombstone is in flight, or waits for a new claim.
func (s State) Closes() bool { return s == ReplacingToClose || s == Closing }

// HasEnded reports whether the instance is ending or has ended.
func (s State) HasEnded() bool { return s == Ended || s == Unloaded || s == Departed }

// Event is something that concerns the claim.
type Event uint8

const (
	// What the room or an operator wants.

	Migrate Event = iota // the target of a migration is ready for the hand-off
	Restart              // the room is to restart on this host, for an import
	Close                // the room has closed. One without durability ends at once instead, and waits for no tombstone

	// What the store has said in response to any other call, such as a save.

	Fenced // it has a newer claim, or a tombstone
	Lost   // it has lost the claim

	// The response to the request in flight.

	Granted    // the store has executed it
	Denied     // another host has the room, or it has ended
	Failed     // it has had no effect
	Unanswered // its outcome is unknown, and the target of the migration has given up

	// The end of the instance.

	End    // it ends, for whatever reason
	Unload // it was idle, and its last write has succeeded
	Depart // it has ended because the room has closed or migrated

	// Events is the number of events.
	Events
)

// String returns the event's name.
func (e Event) String() string {
	return [Events]string{"Migrate", "Restart", "Close", "Fenced", "Lost", "Granted", "Denied", "Failed", "Unanswered",
		"End", "Unload", "Depart"}[e]
}

// Action is what the instance must do after an event.
type Action uint8

// The actions.
const (
	None           Action = iota
	HandOff               // request the hand-off
	RequestClaim          // request a new claim
	WriteTombstone        // request the tombstone, under the newest claim
	Resume                // continue under the old claim, and verify it
	PassOn                // pass the room to the instance that has the new claim
	ConfirmClose          // tell the members that the room has ended
	Stop                  // end, because the room is no longer this host's
	CloseInputs           // close the mailbox and the journal
)

type transition struct {
	next   State
	action Action
}

// transitions has all events that can occur before the instance ends, except End.
var transitions = map[State]map[Event]transition{
	Held: {
		Migrate: {HandingOff, HandOff},
		Restart: {Replacing, RequestClaim},
		Close:   {Closing, WriteTombstone},
		Fenced:  {Spent, Stop},
		Lost:    {Replacing, RequestClaim},
	},
	HandingOff: {
		Fenced:     {HandOffContested, None},
		Granted:    {Spent, PassOn},
		Denied:     {Spent, Stop},
		Failed:     {Held, Resume},
		Unanswered: {Replacing, RequestClaim},
	},
	HandOffContested: {
		Fenced:     {HandOffContested, None},
		Granted:    {Spent, PassOn},
		Denied:     {Spent, Stop},
		Failed:     {Spent, Stop},
		Unanswered: {Contested, RequestClaim},
	},
	Replacing: {
		Close:   {ReplacingToClose, None},
		Fenced:  {Contested, None},
		Lost:    {Replacing, None},
		Granted: {Spent, PassOn},
		Denied:  {Spent, Stop},
		Failed:  {Held, Resume},
	},
	Contested: {
		Close:   {ReplacingToClose, None},
		Fenced:  {Contested, None},
		Lost:    {Contested, None},
		Granted: {Spent, PassOn},
		Denied:  {Spent, Stop},
		Failed:  {Spent, Stop},
	},
	ReplacingToClose: {
		Fenced:  {ReplacingToClose, None},
		Lost:    {ReplacingToClose, None},
		Granted: {Closing, WriteTombstone},
		Denied:  {Spent, Stop},
		Failed:  {Closing, WriteTombstone},
	},
	Closing: { // a tombstone is retried until the instance ends, so it never fails
		Fenced:  {Closing, None},
		Lost:    {Closing, None},
		Granted: {Spent, ConfirmClose},
		Denied:  {Spent, Stop},
	},
	Spent: {
		Fenced: {Spent, None},
	},
}

// On returns the state after an event, and what the instance must do. It returns s and an error if the event cannot occur
// in s, which is a bug in the caller.
func (s State) On(e Event) (State, Action, error) {
	switch {
	case s == Ended && e == Unload:
		return Unloaded, None, nil
	case s == Ended && e == Depart:
		return Departed, None, nil
	case s.HasEnded(): // the watchdog can end an instance in the middle of a step, so any event can follow
		return s, None, nil
	case e == End:
		return Ended, CloseInputs, nil
	}
	t, ok := transitions[s][e]
	if !ok {
		return s, None, fmt.Errorf("claim: event %v in state %v", e, s)
	}
	return t.next, t.action, nil
}
