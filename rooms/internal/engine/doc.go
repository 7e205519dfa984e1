// Package engine runs the rooms of one host. It stands between the links to
// gateways, the store, and the rooms' own logic, which is package actor.
//
// A live copy of a room is one goroutine (loop.go) that owns the room's state
// machine, or none while it has nothing to do (sleep.go). Everybody else puts
// events into its bounded mailbox (mailbox.go).
// What the room says is gathered, and leaves at the end of a batch through one
// gate (outbox.go), which opens only while the host's lease lets rooms speak
// (lease.go). A copy begins with a claim in the store and ends in one of the
// ways that ending.go lists. Only a new copy, under a new claim with a higher
// epoch, can follow it.
//
// The files, in the order of a room's life:
//
//   - It starts: activate.go, claims.go, restore.go, repair.go.
//   - It runs: room.go, loop.go, sleep.go. Members reach it through links.go,
//     mailbox.go and outbox.go; searches find it through listing.go and seats.go.
//   - It is stored: checkpoint.go, journal.go.
//   - It moves to another host: move.go explains how; move_out.go, move_in.go.
//   - It fails: watchdog.go, quarantine.go, broken.go.
//   - It ends: closing.go, ending.go.
//
// What concerns all rooms of a host:
//
//   - The store: lease.go, revalidate.go, and store_*.go for a store that does
//     not answer, has lost data or is the wrong one.
//   - Moving many rooms: drain.go, rebalance.go.
//   - A restart in place: handover.go explains how; handover_out.go,
//     handover_in.go.
//   - The end of the process: evacuate.go moves the rooms to other hosts, then
//     shutdown.go saves those that are left.
//   - Operators: room_commands.go, stored_commands.go, explain.go, scan.go,
//     stats.go, roll.go, activations.go.
package engine
