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
//   - Durability: saving.go, with package save.
//   - The claim: claim_state.go and claim_replace.go, with package claim.
//   - Migration: move.go has the protocol; move_out.go, move_in.go.
//   - End: closing.go, ending.go.
//
// [Host] starts rooms and serves the directory. Its parts own everything else, and none of them holds the Host:
//
//   - roomTable (table.go): the live and starting rooms.
//   - gatewayLinks (links*.go): messages from gateways, and backpressure.
//   - claimer (claims*.go): claims and tombstones.
//   - [StoreHealth] and storeHeartbeat (store_*.go): store outages and data loss.
//   - rewrite.Scheduler: repeats after a data loss. Every kind of write to the store must register with it.
//   - [Supervisor]: rooms that panic, hang or fail to load (quarantine.go, watchdog.go, broken.go).
//   - reminders (reminders*.go, tasks*.go): tasks, also those of crashed or closed rooms, with package reminder.
//   - courier.Courier (messages*.go): messages between rooms.
//   - migrator and incomingMigrations: migrations, which packages drain and balance schedule.
//   - [Handover] (handover*.go): restarts in place.
//   - [Versions]: state versions during a rolling upgrade.
//   - [Commands] and [Data]: commands of operators and backends for live rooms.
//   - stored.Rooms and retention.Service (stored_host.go): the rooms that no host runs.
//
// A new feature gets a part of its own.
package engine
