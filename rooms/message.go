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
// [Kind.CreatedBy] lets [Rooms] create it.
//
// Every message has exactly one outcome, a reply or an error, which the sender
// receives later with [OnReply]. So to move an item, remove it when Send succeeds,
// and put it back if the outcome is an error.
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

// Message is a message between two rooms.
type Message struct {
	From, To string // room IDs, KIND/NAME; players cannot forge them
	Data     []byte // valid only during the call; must not be modified
}

// Receiver is the form of [OnMessage] for raw bytes. It is implemented by handlers
// that accept messages from other rooms. Receive returns the reply, which may be
// nil, or an error; use [Refuse] to give the sender a reason. To reply later, see
// [Defer].
//
// An error does not undo changes, and the sender takes it to mean that nothing
// happened, so check first and change afterwards. A reply that exceeds
// [MaxMessageBytes] is logged and replaced by an empty one.
//
// If Receive panics or hangs, the room is restored to before the call, and the
// message fails. If that recurs, the same message from the same room fails
// without a call, and after several failures similar messages wait; see [Handler].
// So validate messages, and return errors.
type Receiver interface {
	Receive(r Room, msg Message) (reply []byte, err error)
}

// Replied is the form of [OnReply] for raw bytes. It is implemented by handlers
// that receive the outcomes of their messages. Reply is called exactly once for
// each successful [Send], when the outcome is durable in the target. The outcomes
// from one room arrive in the order of the messages, except deferred ones. They
// are not ordered with that room's own messages. reply is valid only during the
// call.
//
// An error is definite: the target has rejected the message or will never see
// it. It is a [*Refusal] if the target returned one, [ErrNoRoom], or another
// error that says why. There is no timeout.
//
// If Reply panics or hangs, the room is restored to before the call, which is
// retried later. If that recurs, similar outcomes wait for their first call too.
//
// Without Replied, and after the room has closed, replies are discarded and
// errors are logged.
type Replied interface {
	Reply(r Room, sent Message, reply []byte, err error)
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
