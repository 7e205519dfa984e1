// Package effect makes what has left a journaled room a fact.
//
// A replay runs the handler again, and the handler may by then belong to another
// build. So after each event the journal gets a [Record] of what the event has
// issued. A replay issues exactly that, whatever the handler asks for, and reports
// the difference.
//
// A recovery prefers the journal's results (package result). Records serve the replays
// of 0.10.0 and of its journals, and those that restore callbacks or show events.
//
// If the handler asks for an effect that is not in the record:
//
//   - A message, task or reply is issued after the replay, unless the handler has omitted a recorded one of the same call
//     or target.
//   - A kick or a change of an alarm takes effect.
//   - A transfer fails.
//   - A close is ignored.
//
// An additional effect waits for a checkpoint, because the next replay might issue another. If the replay gives members
// other messages or responses than they have had, they get rewound.
//
// Results and effects are stored as outcomes of task 0.
package effect

import (
	"encoding/binary"
	"math"
	"strings"

	"github.com/limpet-games/limpet/wire"
)

// Kind is the type of an Effect. The values are part of the journal format.
type Kind uint8

// The kinds of effects, with the meaning of To, N and Data.
const (
	Message  Kind = iota + 1 // target, number, message
	Task                     // name, unused, payload
	Response                 // the deferred message, unused, outcome
	Offer                    // target, number, offer
	Group                    // members, ID, a transfer.Group
	Redirect                 // members, unused, a transfer.Redirect
	Alarm                    // name, due time
	Cancel                   // name of an alarm
	Kick                     // member, its ID, reason
	Close                    // unused, unused, reason

	// The remaining kinds issue nothing. They record how an event went.

	Timer    // name, due time: it has fired
	Overflow // target: the outbox has rejected a message
	Deferral // the message: its reply was deferred
	Outcome  // unused, code, data: the immediate outcome of the event's message, unless that was an empty reply
)

var kindNames = [...]string{
	Message: "a message to", Task: "the task", Response: "a response to", Offer: "a transfer to", Group: "a transfer of members",
	Redirect: "a transfer of members", Alarm: "the alarm", Deferral: "a deferred reply to",
	Cancel: "the cancellation of the alarm", Kick: "a kick of member", Close: "the close", Outcome: "the reply",
}

// Effect is something that a handler has issued.
type Effect struct {
	Kind Kind
	Call uint64 // identifies the call of the handler, apart from its time; 0 for a tick
	To   string
	N    uint64
	Data []byte
}

// String describes e for humans.
func (e *Effect) String() string { return strings.TrimSpace(kindNames[e.Kind] + " " + e.To) }

// Record is what the journal knows about one event or tick. Its encoding is
//
//	str8 build | u64 checksum | u64 state | u64 last number | each: u8 kind | u64 call | u64 n | u32 length, to | u32 length, data
type Record struct {
	Build      string // set in an instance's first record, whose Checksum starts a new series
	Checksum   uint64 // of all output so far
	State      uint64 // the codec.Fingerprint of the state after it, or 0; only 0.10.0 writes one
	LastNumber uint64 // see mail.Box.Number
	Effects    []Effect
}

func appendEffect(b []byte, e *Effect) []byte {
	be := binary.BigEndian
	b = be.AppendUint64(be.AppendUint64(append(b, byte(e.Kind)), e.Call), e.N)
	b = append(be.AppendUint32(b, uint32(len(e.To))), e.To...)
	return append(be.AppendUint32(b, uint32(len(e.Data))), e.Data...)
}

// Decode decodes a record, which aliases b. It omits effects of unknown kinds.
func Decode(b []byte) (*Record, error) {
	r := wire.NewReader(b)
	rec := &Record{Build: r.Str8("build", math.MaxUint8), Checksum: r.U64("checksum"), State: r.U64("state"), LastNumber: r.U64("number")}
	field := func(name string) []byte { return r.Fixed(name, int(min(r.U32(name), math.MaxInt32))) }
	for r.Err() == nil && r.Len() > 0 {
		e := Effect{Kind: Kind(r.U8("kind")), Call: r.U64("call"), N: r.U64("n"), To: string(field("to")), Data: field("data")}
		if e.Kind >= Message && e.Kind <= Outcome {
			rec.Effects = append(rec.Effects, e)
		}
	}
	return rec, r.Err()
}
