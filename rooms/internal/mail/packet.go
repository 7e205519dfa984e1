package mail

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// Address identifies one incarnation of a room.
type Address struct {
	Room        wire.RoomID
	Incarnation wire.Incarnation
}

// Service selects the part of a room that handles a message and its outcome.
type Service uint8

// The services. They are part of the checkpoint and journal formats.
const (
	Game     Service = iota // the room's handler
	Transfer                // rooms.Transfer, which creates its target beforehand

)

// Message is a message in an outbox. It is part of the checkpoint format.
type Message struct {
	_       struct{} `cbor:",toarray"`
	N       uint64   // increases within the sender's incarnation
	Service Service
	Sent    int64 // Unix milliseconds; not transmitted
	Data    []byte
	Author  uint64 `cbor:"-"` // see authors.go
}

// Code is the type of an outcome.
type Code uint8

// The codes. They are part of the checkpoint and journal formats.
const (
	Replied       Code = iota // Data is the reply
	Deferred                  // another outcome follows later
	Refused                   // the handler returned a *rooms.Refusal; Data is its text
	Failed                    // Data is the text of any other error
	NoRoom                    // the target does not exist, or has closed
	Unavailable               // the admit function has failed for a transfer, and may succeed later; Data is the text
	Full                      // the target of a transfer lacks seats
	Locked                    // the target of a transfer is locked
	RefusedMember             // like Refused, for one member of a transfer; Data is its ID (u64) and the text
)

// Outcome is the result of a message. It is part of the checkpoint format.
type Outcome struct {
	_      struct{} `cbor:",toarray"`
	Seq    uint64   // increases within the target's incarnation
	N      uint64   // of the message
	Code   Code
	Data   []byte
	Author uint64 `cbor:"-"`
}

// Flags describe a packet.
type Flags uint8

// The flags. A packet without Ack is a batch of messages, which may be empty.
const (
	Ack     Flags = 1 << iota
	Retry         // earlier packets got no response: look the destination up again, and respond to a batch in any case
	Release       // batch: the target may forget the sender, if it has accepted nothing after Last
	Closed        // ack: the room has closed, and accepts nothing after Last
	Busy          // ack: the inbox is full, or the room is not ready
	Stale         // ack: the attempt needs a stamp above Floor, and must be bound to this incarnation
	Hurry         // ack: the target is waiting for a confirmation; batch: a player waits for the outcome
	Held          // ack, with Busy: the room is to move to another build, where it may stay only briefly
)

// Cause is the reason why a packet was returned.
type Cause uint8

// The causes.
const (
	Moved       Cause = iota + 1 // the room is not on the host that the packet reached
	Unreachable                  // the room may exist; Reason says why it cannot be reached
	Gone                         // the store had no such room at some time after the packet was submitted
	Archived                     // the room has a part in the exchange, and may return; only the origin's host says so
)

// Attempt identifies one transmission of messages.
type Attempt struct {
	Stamp int64            // Unix milliseconds, roughly
	Bound wire.Incarnation // the only incarnation that may accept it; 0 for any that is not new
	Last  uint64           // its last message; 0 if it has none
}

// Packet is the unit of transmission. It must not be modified once it is sent.
type Packet struct {
	Flags    Flags
	From, To Address    // To has no incarnation in a batch
	Epoch    wire.Epoch // of From, for routing; the box does not use it
	Build    uint64     // that runs From, like Message.Author
	Attempt  Attempt    // an ack repeats that of the batch that it responds to, if any

	// Last is, in an ack, the last message accepted. Those up to it that have no outcome succeeded without a reply. In
	// a batch it is the highest such value that the sender has stored. In a returned batch it is the sender's first
	// message without an outcome, or 0 if that is unknown.
	Last uint64

	Prev     uint64 // batch: the unacknowledged message before Messages, or 0
	Heard    uint64 // batch: the sender has stored the outcomes up to this Seq
	Messages []Message

	After    uint64 // ack: the unconfirmed outcomes up to this Seq are omitted
	Floor    int64  // ack
	Outcomes []Outcome

	Returned Cause  // if not 0, this is the header of a packet that goes back to From
	Reason   string // also of a Busy ack, where it may be empty

	ToKnownUser bool // batch: To has the name of a user who is or was a member of From; not transmitted
}

// Is reports whether p has any of the flags.
func (p *Packet) Is(f Flags) bool { return p.Flags&f != 0 }

// Destination returns the room that p must be delivered to.
func (p *Packet) Destination() wire.RoomID {
	if p.Returned != 0 {
		return p.From.Room
	}
	return p.To.Room
}

// Creates reports whether p may create its destination.
func (p *Packet) Creates() bool {
	return slices.ContainsFunc(p.Messages, func(m Message) bool { return m.Service != Transfer })
}

// Return returns the packet that tells p's origin why p was not delivered.
func (p *Packet) Return(cause Cause, reason string) *Packet {
	back := &Packet{Flags: p.Flags, From: p.From, To: p.To, Attempt: p.Attempt, Returned: cause, Reason: wire.Clip(reason, wire.MaxReasonLen)}
	if p.Prev == 0 && len(p.Messages) > 0 {
		back.Last = p.Messages[0].N
	}
	return back
}

// Size estimates the memory that p holds, in bytes.
func (p *Packet) Size() int {
	n := 256
	for i := range p.Messages {
		n += 56 + len(p.Messages[i].Data)
	}
	for i := range p.Outcomes {
		n += 56 + len(p.Outcomes[i].Data)
	}
	return n
}

const maxRoomID = wire.MaxKindLen + 1 + wire.MaxRoomNameLen

var be = binary.BigEndian

// Append appends the encoding of p:
//
//	u8 flags | u8 returned | str16 reason | from | to | u64 epoch | u64 stamp | u64 bound | u64 attempt's last |
//	u64 last | u64 prev | u64 heard | u64 after | u64 floor |
//	u32 count | each message: u64 n | u8 service | bytes32 data |
//	u32 count | each outcome: u64 seq | u64 n | u8 code | bytes32 data |
//	u64 build | each message, then each outcome: u64 author
//
// An address is str8 room | u64 incarnation. Releases before 0.11.0 omit the last line. Later bytes are ignored, so
// that a later build can add fields.
func (p *Packet) Append(b []byte) []byte {
	b = wire.AppendStr16(append(b, byte(p.Flags), byte(p.Returned)), p.Reason)
	b = p.To.append(p.From.append(b))
	for _, v := range [...]uint64{
		uint64(p.Epoch), uint64(p.Attempt.Stamp), uint64(p.Attempt.Bound), p.Attempt.Last, p.Last, p.Prev, p.Heard, p.After, uint64(p.Floor),
	} {
		b = be.AppendUint64(b, v)
	}
	b = be.AppendUint32(b, uint32(len(p.Messages)))
	for i := range p.Messages {
		m := &p.Messages[i]
		b = appendData(append(be.AppendUint64(b, m.N), byte(m.Service)), m.Data)
	}
	b = be.AppendUint32(b, uint32(len(p.Outcomes)))
	for i := range p.Outcomes {
		o := &p.Outcomes[i]
		b = appendData(append(be.AppendUint64(be.AppendUint64(b, o.Seq), o.N), byte(o.Code)), o.Data)
	}
	b = be.AppendUint64(b, p.Build)
	for i := range p.Messages {
		b = be.AppendUint64(b, p.Messages[i].Author)
	}
	for i := range p.Outcomes {
		b = be.AppendUint64(b, p.Outcomes[i].Author)
	}
	return b
}

func appendData(b, data []byte) []byte { return append(be.AppendUint32(b, uint32(len(data))), data...) }

func (a Address) append(b []byte) []byte {
	return be.AppendUint64(wire.AppendStr8(b, string(a.Room)), uint64(a.Incarnation))
}

func readAddress(r *wire.Reader) Address {
	room, err := wire.ParseRoom(r.Str8("room", maxRoomID))
	if err != nil {
		r.Fail(err)
	}
	return Address{room, wire.Incarnation(r.U64("incarnation"))}
}

// DecodePacket decodes a packet, whose data aliases b.
func DecodePacket(b []byte) (*Packet, error) {
	r := wire.NewReader(b)
	p := &Packet{Flags: Flags(r.U8("flags")), Returned: Cause(r.U8("returned")), Reason: r.Str16("reason", wire.MaxReasonLen)}
	p.From, p.To, p.Epoch = readAddress(&r), readAddress(&r), wire.Epoch(r.U64("epoch"))
	p.Attempt = Attempt{Stamp: int64(r.U64("stamp")), Bound: wire.Incarnation(r.U64("bound")), Last: r.U64("attempt")}
	p.Last, p.Prev, p.Heard, p.After, p.Floor = r.U64("last"), r.U64("prev"), r.U64("heard"), r.U64("after"), int64(r.U64("floor"))
	if n := int(r.U32("messages")); n > 0 {
		p.Messages = make([]Message, 0, min(n, r.Len()/13))
		for prev := p.Prev; len(p.Messages) < n && r.Err() == nil; {
			m := Message{N: r.U64("n"), Service: Service(r.U8("service")), Data: r.Bytes32("message", rooms.MaxMessageBytes)}
			if m.N <= prev {
				r.Fail(errors.New("messages are out of order"))
			}
			p.Messages, prev = append(p.Messages, m), m.N
		}
	}
	if n := int(r.U32("outcomes")); n > 0 {
		p.Outcomes = make([]Outcome, 0, min(n, r.Len()/21))
		for len(p.Outcomes) < n && r.Err() == nil {
			o := Outcome{Seq: r.U64("seq"), N: r.U64("n"), Code: Code(r.U8("code")), Data: r.Bytes32("outcome", rooms.MaxMessageBytes)}
			if o.N == 0 {
				r.Fail(errors.New("an outcome has no message"))
			}
			p.Outcomes = append(p.Outcomes, o)
		}
	}
	if r.Len() > 0 {
		p.Build = r.U64("build")
		for i := range p.Messages {
			p.Messages[i].Author = r.U64("author")
		}
		for i := range p.Outcomes {
			p.Outcomes[i].Author = r.U64("author")
		}
	}
	if err := r.Err(); err != nil {
		return nil, fmt.Errorf("decode packet: %w", err)
	}
	return p, nil
}
