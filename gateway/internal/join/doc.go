// Package join decides how a gateway gets a player into a room.
//
// A [Plan] is a pure state machine. It names a [Step], the gateway takes it, and its [Outcome] decides the next one:
//
//	for step := plan.First(now); step.Do != join.Finish; step = plan.Next(now, outcome) {
//		outcome = take(step)
//	}
//
// Most joins take one attempt, which is the steps CheckKind, Locate and Attach; see attempt.go. An approach repeats
// attempts until a room accepts or finally rejects the player; see approach.go. The main approach is what the client has
// asked for. A visit is an approach to a room that may have the player's seat already: that of a join whose response was
// lost, or one that the room holds for the user; see detour.go. plan.go puts them in order:
//
//	[FindSeats, visits] ─▶ [AwaitPlace] ─▶ [FindSeats, visits] ─▶ main approach ─▶ Finish
//	 if she can have no                     in matchmaking          │      ▲
//	 new seat now                                                   ▼      │
//	                                                   a visit, if the room has moved or exists
//
// # Invariants
//
//  1. A visit neither creates a room nor takes a new seat, and changes nothing of the main approach.
//  2. Matchmaking reserves no new seat while a room that may have the player's own has yet to respond.
//  3. A request that is barred makes only visits.
//  4. Once a request has expired, the next attempt that fails is its approach's last.
//
// gateway/testdata/joins.txt is the table of outcomes.
package join
