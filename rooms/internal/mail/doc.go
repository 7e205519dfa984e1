// Package mail implements the protocol for messages between rooms as a pure state machine. It reads no clock and
// performs no I/O.
//
// Each room has a [Box]. Its outbox keeps one lane of messages per target until their outcomes arrive, and its inbox
// keeps one record per sender until that sender releases it. Boxes exchange [Packet] values over a network that may
// lose, duplicate, delay and reorder them, and a box may revert to its last stored state at any time. Five rules make
// delivery exactly-once and ordered:
//
//  1. A message is transmitted only after the state that sent it is stored.
//  2. A target acknowledges only what it has stored.
//  3. A batch names the message before it that is still unacknowledged, and is not accepted ahead of that one.
//  4. A sender confirms outcomes, and releases its record, only after it has stored them.
//  5. Every attempt has a stamp. A target that forgets a sender raises its floor to that sender's stamps, and rejects
//     attempts that are not above the floor. A sender must store a new stamp before it uses it.
//
// Every change of stored state that a packet causes is an [Event], so that a journal can record it.
//
// # Flow control
//
// One broken room must not use up the limits of its peers:
//
//   - If a target has been silent for 5 s, the messages for it no longer count against those for others, until the outbox
//     has twice its limits.
//   - If a sender has been silent for 2 s, the replies for it hold up other senders only once such replies add up to 4 MiB.
//   - If a room has too many senders, they take turns of a second, in the order of their arrival.
//
// A room can get rid of a message only after storing it, so messages do not count toward the size limit of a checkpoint.
//
// # Closed and recreated rooms
//
// A room that closes accepts no more messages, but is recorded as ended only once its outbox is empty and its senders have
// released it. So a room that is gone has applied no message that is still pending, and a sender can safely report a failure.
//
// After an outage or a rollback, a room may only seem to be gone. A host therefore waits 6 s before it believes that, and
// always asks both the directory and the store.
//
// A new room of the same name does not know the old one's floor, so a delayed packet could reach it. For its first minute,
// it therefore accepts only attempts that the sender has stored for this very incarnation. That costs each sender a round
// trip and a write, and needs clocks that differ by less than 30 s.
//
// # Rooms that are brought back
//
// An operator can bring back a closed room, which may have missed outcomes meanwhile. So before a host tells a target that
// its sender is gone, it stores the outcomes for that sender, and checks that the sender is still gone. A room that returns
// is claimed first, and then reads them. Each outcome is thus either read or sent again, and the room ignores a second one.
// If only an older state is left, it returns as a new incarnation.
//
// An archived room may return too, so a host looks for archives before it reports that a room is gone. An unarchived room
// raises its floor above the attempts that have failed meanwhile.
//
// # Formats
//
// A journal records a room's decisions instead of its packets, so that a replay does not depend on timing.
//
// While a room has messages or transfers, it writes checkpoints of format 3 and journal entries of kind 18.
package mail
