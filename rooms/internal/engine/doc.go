// Package engine runs the rooms of one host. It connects the links to gateways, the store, and the rooms' logic in
// package actor.
//
// A live instance of a room is a loop (loop.go) that owns the room's state machine. It has a goroutine only for each
// step (package runqueue). Other goroutines put events into its bounded mailbox (mailbox.go). Output is buffered and flushed
// after each batch (outbox.go), and only while the host holds a valid lease (package lease). This fences a host that
// has lost its rooms. An instance starts with a claim in the store and ends in one of the ways that ending.go lists.
// Only a new instance, under a new claim with a higher epoch, can replace it.
//
// The files, in the order of a room's life:
//
//   - Start: activate.go, creation.go, restore.go, repair.go.
//   - Running: room.go, loop.go, sleep.go; matchmaking in listing.go and seats.go.
//   - Durability: saving.go.
//   - The claim: claim_state.go and claim_replace.go.
//   - Migration: move_out.go, move_in.go.
//   - End: closing.go, ending.go, failure.go.
//
// # The parts of an instance
//
// A step has five phases, which are methods in loop.go: catchUp, advance, persist, deliver and report. It then arms the timer.
// The phases call the instance's parts. Each is a package that owns its state and knows no instance:
//
//   - mailbox and outbox: the events and the timer that wake the room, and the output that waits to be sent.
//   - save (beside this package): what is unsaved, what is being written, and which output waits for it.
//   - claim: the state of the instance's right to write. move: its migration to another host.
//   - reminder and tasks: work for which no client would start the room.
//   - exchange and receipts: messages to other rooms, and the responses to commands with a key.
//   - seats: matchmaking's reservations. idle: when an empty room is unloaded or deleted.
//   - pacing: when a room ticks, and whether its inputs wait for that.
//   - roster, meter and lag: its members, counts and delays, for other goroutines.
//
// # The parts of a host
//
// [Host] starts rooms and serves the directory. Its parts own everything else, and none of them holds the Host. Those that
// need no live room are packages of their own:
//
//   - storehealth: the host's lease, and outages and rollbacks of the store.
//   - lossguard: keeps rooms from starting on a store that has lost confirmed writes.
//   - claimer: claims and tombstones.
//   - recentwrites (below package save): repeats writes after a rollback. Every kind of write to the store must register with it.
//   - receipts: the archives of idempotency keys.
//   - stateversion and builds: state versions and other builds during a rolling upgrade.
//   - tablecache: the values of the game's tables.
//   - drain and balance: which rooms migrate, and when.
//
// The others work on the live rooms:
//
//   - roomTable (table.go): the live and starting rooms.
//   - gatewayLinks (links*.go): messages from gateways, and backpressure.
//   - [Supervisor]: rooms that panic, hang or fail to load, with packages watchdog and quarantine.
//   - claimAudit (revalidate.go): stops the instances that have lost their claim.
//   - reminders (reminders*.go): starts rooms for their tasks and alarms, with packages reminder and tasks.
//   - courier.Courier (messages*.go), transfers (transfer*.go) and [Commands]: what reaches a room from other rooms and backends.
//   - migrator and incomingMigrations: migrations.
//   - [Handover] (handover*.go): restarts in place, with package handoverfile.
//
// A new feature gets a part of its own.
//
// # Operators' features
//
// The engine knows none of them. Package manage builds them on what it offers:
//
//   - [Hooks] are called at the turning points of a room's life.
//   - An [Instance] shows what a live room has published.
//   - A [Command] runs in a room's loop, and may restart the room with an [Edit].
//   - [Records] reads and writes the rooms that no host runs.
package engine
