package mail

import (
	"fmt"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// EventKind is the type of an Event.
type EventKind uint8

// The kinds of events. They are part of the journal format.
const (
	// Noted changes nothing. In a journal it records that the box has changed in another event, such as an input.
	Noted EventKind = iota
	// Received accepts message N of Peer. The room must then call Box.Conclude.
	Received
	// Resolved gives message N to Peer its outcome.
	Resolved
	// Bound binds the lane to Peer's incarnation, and raises the outbox's stamp.
	Bound
	// Confirmed drops the outcomes for Peer up to Seq N.
	Confirmed
	// Released lets the inbox forget Peer.
	Released
)

// Event is a change of a box's stored state.
type Event struct {
	Kind    EventKind
	Peer    Address
	N       uint64
	Stamp   int64   // for Resolved, see Author
	Service Service // Received
	Code    Code    // Resolved; for Received, the room may set it to reject the message
	Data    []byte  // Received: the message; Resolved: the outcome's data
	Skipped bool    // the room may set it to record that it did not call its handler
}

// Author returns the author of the outcome of a Resolved event.
func (e *Event) Author() uint64 { return uint64(e.Stamp) }

// Visible reports whether the event can reach the room's handler.
func (e *Event) Visible() bool { return e.Kind == Received || e.Kind == Resolved }

// String describes the event for humans.
func (e *Event) String() string {
	switch e.Kind {
	case Noted:
		return "pending messages"
	case Received:
		return "message from " + string(e.Peer.Room)
	case Resolved:
		return "reply from " + string(e.Peer.Room)
	}
	return "handshake with " + string(e.Peer.Room)
}

// Append appends the encoding of e, which is only its kind for Noted:
//
//	u8 kind | str8 room | u64 incarnation | u64 n | u64 stamp | u8 service | u8 code | u8 skipped | rest data
func (e *Event) Append(b []byte) []byte {
	if b = append(b, byte(e.Kind)); e.Kind == Noted {
		return b
	}
	var skipped byte
	if e.Skipped {
		skipped = 1
	}
	b = be.AppendUint64(be.AppendUint64(e.Peer.append(b), e.N), uint64(e.Stamp))
	return append(append(b, byte(e.Service), byte(e.Code), skipped), e.Data...)
}

// ReadEvent reads the rest of r as an event, whose data aliases r's.
func ReadEvent(r *wire.Reader) (e Event) {
	switch e.Kind = EventKind(r.U8("event")); {
	case e.Kind == Noted:
		return e
	case e.Kind > Released:
		r.Fail(fmt.Errorf("unknown message event %d", e.Kind))
	}
	e.Peer, e.N, e.Stamp = readAddress(r), r.U64("n"), int64(r.U64("stamp"))
	e.Service, e.Code, e.Skipped = Service(r.U8("service")), Code(r.U8("code")), r.U8("skipped") == 1
	e.Data = r.Rest("data", rooms.MaxMessageBytes)
	return e
}
