// Package save takes a running room to the store. Every write of a room's state passes through it: journal entries,
// scheduled checkpoints, and the saves with which an instance starts, ends, migrates or is handed over.
//
// A host has one [Service], and each instance of a room has one [Saver], which answers three questions:
//
//   - What is unsaved? [Saver.Unsaved].
//   - What is being written? [Saver.InFlight] for a checkpoint, and [Saver.Unacknowledged] for the journal.
//   - Which output waits for it? All that depends on a journal entry after [Saver.Released].
//
// The room itself records its changes, and what it has promised for them, in a commit.Log. A Saver asks the room for
// that, and tells it what the store has accepted.
//
// # The path of a save
//
// The room's loop calls these methods in each step, in this order. None of them waits for the store.
//
//  1. [Saver.Answered] and [Saver.ReadJournal] take the store's responses, and confirm to the room what is durable.
//     The room then handles its events, unless it is [Saver.Paused].
//  2. [Saver.WriteJournal] queues the entries of those events.
//  3. [Saver.Checkpoint] asks the schedule whether a save is due. If so, it encodes the room in the cheapest form that
//     the store can build on, and submits that.
//  4. [Saver.Released] says which output may leave.
//  5. [Saver.Next] says when the next step is due for a save.
//
// A room that starts, stops or leaves its process cannot go on without the response. It is encoded in the same way and
// uses the same writer, but waits: see sync.go.
//
// # Invariants
//
//  1. The room learns that a change is durable only after the store has accepted a save that covers it.
//  2. Nothing is scheduled or appended while the room's reminder is not stored, and no checkpoint is scheduled while
//     the claim is in doubt: see [Owner].
//  3. Changes follow only a checkpoint that the store has accepted, and all saves since. Otherwise the save is whole.
//  4. A room's checkpoint and its journal together stay within the store's limit on a checkpoint.
//  5. A room whose journal lags pauses, so that the entries and the output that wait for the store are bounded.
//
// The comment of schedule has the invariants of retries.
package save
