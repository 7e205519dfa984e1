// Package wire, which games need only for the constants and errors of package client, encodes and decodes the Limpet
// client protocol, and defines the IDs, codes and limits that clients, gateways and room hosts share. Use it to write
// your own client or tool. For a complete client, see package client.
//
// The protocol is the WebSocket subprotocol limpet.v1, specified in docs/reference/protocol.md. Each binary WebSocket
// message holds one frame: a type byte, followed by the fields of that type. Integers are big-endian. str8, str16 and
// bytes16 are byte strings with a length prefix of that many bits. A field called rest extends to the end of the
// message.
//
// Decoders do not copy: byte slices in a decoded frame alias the message. Receivers ignore unknown frame types and
// bytes after the last field, so that a minor version can add either. Decoding errors name the frame and the field, and
// wrap [ErrShort] if the message is truncated.
package wire

// Subprotocol is the WebSocket subprotocol that this package implements.
const Subprotocol = "limpet.v1"

// Minor is the highest minor protocol version that this build supports. If a peer announces a lower version, both sides
// use the lower one.
const Minor = 6

// MinMinor is the lowest minor protocol version that gateways accept in a hello.
const MinMinor = 6

// Limits of the client protocol, in bytes.
const (
	MaxPayload     = 64 << 10 // a message from a room
	MaxInput       = 16 << 10 // an input, including its frame header
	MaxJoinData    = 4 << 10  // the data of a join
	MaxToken       = 4 << 10  // an authentication or resume token
	MaxKindLen     = 32       // a kind's name
	MaxRoomNameLen = 64       // a room's name within its kind
	MaxUserLen     = 128      // a user's name
	MaxReasonLen   = 256      // the text of an error or a close reason
	MaxNoticeLen   = 500      // the text of a notice
)
