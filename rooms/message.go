package rooms

import (
	"errors"
	"fmt"
)

// Send sends a message to the room with the ID to (KIND/NAME). A []byte is sent as
// is, and any other value as [Encode] encodes it. The target handles it with
// [OnMessage].
//
// Messages from one room to another are handled exactly once and in order,
// despite crashes and migrations. A message leaves when the state that sent it
// is durable, and waits for as long as the target is unreachable, even if the
// sender closes. It starts a target that is only in the store. If the target
// has ended or has never existed, the message fails with [ErrNoRoom], unless
// it is meant to create it; see [Rooms]. It also creates the [UserRoom] of a user
// who has none yet, if she is or was a member of the sender.
//
// Every message has exactly one outcome, a reply or an error, which the sender
// receives later with [OnReply]. So to move an item, remove it when Send succeeds,
// and put it back if the outcome is an error; see [OnFailure]. A failure that no route
// hears is kept for the operator. See also [Forward] and [Notify].
//
// If Send returns an error, nothing was sent. It fails if to or msg is invalid,
// if the message exceeds [MaxMessageBytes], in read-only calls, in the Stop of
// a room that is not closed, and with [ErrOutboxFull].
//
// A fake Room in a test can support Send by implementing the method
// SendMessage(to string, data []byte) error.
//
// A message also fails with ErrNoRoom if no host has served the target's kind for
// 10 s, unless the target is in the store. If the store has lost the target, the
// message waits.
//
// Until a room's messages are delivered, it stays in memory, and its name stays
// taken even if it has closed. If a room with [None] crashes, its unsent messages
// are lost, and a new room of that name may receive the last messages again.
func Send(r Room, to string, msg any) error {
	s, ok := r.(interface {
		SendMessage(to string, data []byte) error
	})
	if !ok {
		return fmt.Errorf("send to %s: %T does not support messages", to, r)
	}
	data, err := Encode(msg)
	if err != nil {
		return fmt.Errorf("send to %s: %w", to, err)
	}
	return s.SendMessage(to, data)
}

// Message is a message between two rooms, as package roomtest shows it.
type Message struct {
	From, To string // room IDs, KIND/NAME
	Data     []byte
}

// Limits for messages between rooms.
const (
	// MaxMessageBytes is the maximum size of a message or a reply.
	MaxMessageBytes = 64 << 10
	// MaxOutbox is the maximum number of a room's messages that have no outcome
	// yet. They may hold 256 KiB together. The messages for one target may use
	// half of each limit. Those for targets that have not responded for 5 s do
	// not count against the other targets, up to twice the limits.
	MaxOutbox = 4096
)

var (
	// ErrOutboxFull means that too many of the room's messages have no outcome
	// yet; see [MaxOutbox].
	ErrOutboxFull = errors.New("too many messages are waiting for other rooms")
	// ErrNoRoom means that the target does not exist and cannot be created, or
	// has closed.
	ErrNoRoom = errors.New("no such room")
)
