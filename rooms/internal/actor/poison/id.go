// Package poison names the inputs and calls on which a room's handler has failed, and decides which of them the next
// instances of the room skip.
//
// A [List] keeps these invariants:
//
//  1. A replay skips the same calls as the original has.
//  2. A call that keeps failing is skipped ever more widely, which ends a crash loop.
//  3. A call stays skipped on every occasion only as long as the build that has caused that runs the room.
package poison

import (
	"encoding/binary"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/wire"
)

// ID identifies an input on which the handler failed (a join if N is 0), or
// a failed call that was not for an input; see ID.Call. The next instance
// of the room skips it.
type ID struct {
	Member   wire.MemberID
	Instance wire.Instance
	N        wire.Input
}

// Kind is a type of handler call that is not for an input.
type Kind uint8

// The kinds of calls. The values are stored.
const (
	Leave Kind = iota + 1
	Dropped
	Back
	Sync // after a reconnect
	Timer
	Durable
	Drain
	Stop
	Measure
	Done
	TransferDone
	Retry // of a failed call
	Reply // only in a delivery; see replyInput
	Recovered
	Send // only in a delivery: a message whose failure the handler cannot hear of
)

var callNames = [...]string{
	"", "Leave", "Dropped", "Back", "Sync", "Timer", "a function given to Durable", "Drain", "Stop", "Measure", "Done",
	"TransferDone", "the retry of a failed call", "Reply", "Recovered", "Send",
}

// String returns the name of the handler's method.
func (k Kind) String() string { return callNames[k] }

// Values of ID.N that no input has.
const (
	messageInput wire.Input = 1 << 60 // the call for a message or a lookup
	replyInput              = messageInput + 1
	commandInput wire.Input = 1 << 61
	// callInput identifies a call of some Kind. Builds that predate such entries find no input with this number.
	callInput wire.Input = 1 << 62
	// buildInput is the N of an entry that names a build. It accompanies a lasting one, in notes and checkpoints, or a rollback
	// would leave the room without that handler.
	buildInput = callInput + 2
)

// OfCommand returns the ID of the call for a command.
func OfCommand(id wire.Instance) ID { return ID{Instance: id, N: commandInput} }

// OfLookup returns the ID of the call for a lookup.
func OfLookup(id wire.Instance) ID { return ID{Instance: id, N: messageInput} }

// OfMail identifies the call for an event.
func OfMail(e *mail.Event) ID {
	p := ID{N: replyInput}
	if e.Kind == mail.Received {
		p.N = messageInput
		binary.BigEndian.PutUint64(p.Instance[:], xxhash.Sum64String(string(e.Peer.Room))+uint64(e.Peer.Incarnation))
	}
	binary.BigEndian.PutUint64(p.Instance[8:], e.N)
	return p
}

// OfCall returns the ID for a call, identified by its member or name. If
// the call can occur more than once, occasion is a nonzero number that
// distinguishes the occurrences.
func OfCall(kind Kind, member wire.MemberID, name string, occasion uint64) ID {
	p := ID{Member: member, N: callInput}
	if name != "" {
		binary.BigEndian.PutUint64(p.Instance[:], xxhash.Sum64String(name))
	}
	p.Instance[0] = byte(kind)
	binary.BigEndian.PutUint64(p.Instance[8:], occasion)
	return p
}

// CallNames returns all names that [ID.Call] can return.
func CallNames() []string {
	return slices.Concat([]string{"Command", "Receive"}, callNames[1:Send], callNames[Send+1:]) // Send is never a call
}

// Call returns the name of the method that p identifies, or "" if p identifies
// an input.
func (p ID) Call() string {
	switch p.N {
	case commandInput:
		return "Command"
	case messageInput:
		return "Receive"
	case replyInput:
		return "Reply"
	}
	if k := p.Instance[0]; p.N == callInput && int(k) < len(callNames) {
		return callNames[k]
	}
	return ""
}

// IsCall reports whether p is a result of OfCall.
func (p ID) IsCall() bool { return p.N == callInput }

// Is reports whether p identifies a call of the given kind.
func (p ID) Is(k Kind) bool { return p.IsCall() && Kind(p.Instance[0]) == k }

// IsRetry reports whether p is the retry of a failed call.
func (p ID) IsRetry() bool { return p.Is(Retry) }

// identity identifies p's input or call, apart from the occasion. It returns 0 for the zero ID.
func (p ID) identity() uint64 {
	if p.N == callInput && Kind(p.Instance[0]) == Timer {
		p = p.always()
	}
	be := binary.BigEndian
	return ((uint64(p.Member)*31+be.Uint64(p.Instance[:]))*31+be.Uint64(p.Instance[8:]))*31 + uint64(p.N)
}

// Passed returns the ID that records that a journaled room has skipped p.
func (p ID) Passed() ID {
	p.N = callInput + 1
	return p
}

// always returns the ID that matches every occurrence of p.
func (p ID) always() ID {
	clear(p.Instance[8:])
	p.N = callInput
	return p
}

// Retried reports whether p identifies a call that is kept if it fails, instead of skipped; see package retry.
func (p ID) Retried() bool {
	return slices.Contains([]Kind{Timer, Done, TransferDone, Retry}, Kind(p.Instance[0]))
}

// forAll returns the ID that matches p's method for every member and name.
func (p ID) forAll() ID { return OfCall(Kind(p.Instance[0]), 0, "", 0) }

// Lasting reports whether p skips a call on every occasion.
func (p ID) Lasting() bool {
	return p.N == callInput && p == p.always() && Kind(p.Instance[0]) != Leave
}

// FailedIn returns the entry that says that a build has caused p, which is lasting.
func (p ID) FailedIn(build string) ID {
	entry := ID{N: buildInput}
	binary.BigEndian.PutUint64(entry.Instance[8:], xxhash.Sum64String(build)+p.identity())
	return entry
}

func (p ID) namesBuild() bool { return p.N == buildInput }
