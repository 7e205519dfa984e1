package wire

import "encoding/binary"

// Type is the first byte of a frame. Clients send types below 0x80, and gateways send the rest.
type Type uint8

// Frames from clients.
const (
	TypeHello  Type = 0x01 // u8 minor | 16B instance | bytes16 token | str8 agent [| str8 guest]
	TypeJoin   Type = 0x02 // u32 ref | u8 mode | str8 kind | str8 name | bytes16 data [| JoinKey]
	TypeResume Type = 0x03 // u32 ref | bytes16 token | u64 epoch | u64 seq | bytes16 join data [| u64 state epoch | u64 version]
	TypeInput  Type = 0x04 // u32 handle | u64 n | rest payload
	TypeSkip   Type = 0x05 // u32 handle | u64 from | u64 to
	TypeLeave  Type = 0x06 // u32 handle | u64 n [| u8 gives up] (a leave is its instance's last input)
	TypePing   Type = 0x07 // u64 echo
	TypeFind   Type = 0x09 // u32 ref | str8 kind | bytes16 filter | bytes16 data [| JoinKey]
	TypeBrowse Type = 0x0A // u32 ref | u8 watch | u16 most | str8 kind | str8 after | bytes16 filter
	TypeQuit   Type = 0x0B // u32 ref of a browse

	TypeRequest Type = 0x0C // u32 handle | u64 n | u64 answered | rest payload: an input that expects a response
	TypeTimed   Type = 0x0D // u64 view time | rest input or request frame
	TypeEcho    Type = 0x0E // u32 handle | u32 nonce of a probe

	TypeSettings Type = 0x0F // u32 ref | 16B id | str8 name | rest part
	TypeAges     Type = 0x10 // u32 handle | each: u64 n, u32 age in ms
)

// Frames from gateways.
const (
	TypeWelcome   Type = 0x81 // u8 minor | u32 heartbeat ms | u32 input limit | str8 gateway | u32 frame rate | u32 byte rate | str8 user | str8 guest | u8 supported
	TypeJoined    Type = 0x82 // see Joined
	TypeMessage   Type = 0x83 // u32 handle | u64 seq | rest payload
	TypeLatest    Type = 0x84 // u32 handle | u32 key | rest payload
	TypeEphemeral Type = 0x85 // u32 handle | rest payload
	TypeAck       Type = 0x86 // u32 handle | u64 applied | u64 durable | u64 count
	TypeExpect    Type = 0x87 // u32 handle | u64 next: resend from this input
	TypeAttached  Type = 0x88 // see Attached: the room has a new owner
	TypeWaiting   Type = 0x89 // u32 handle | u16 code | u32 for ms
	TypeFailed    Type = 0x8A // u32 handle | u64 n | u16 code | str16 text
	TypeSkipped   Type = 0x8B // u32 handle | u64 from | u64 to
	TypeStore     Type = 0x8C // u32 handle | u8 1 = durable acks are running, 0 = paused
	TypeLeft      Type = 0x8D // u32 handle | u16 code | str16 text
	TypeError     Type = 0x8E // u32 ref (0: the connection) | u32 handle (0: none) | u16 code | u32 retry ms | str16 text
	TypePong      Type = 0x8F // u64 echo
	TypeGoAway    Type = 0x90 // u32 reconnect after ms | u32 spread over ms
	TypePage      Type = 0x92 // u32 ref | u8 update | u16 asked | u16 answered | u16 covered | str8 next | rest JSON
	TypeState     Type = 0x93 // see State
	TypeOwed      Type = 0x94 // u32 handle: state updates were dropped here
	TypeAnswer    Type = 0x95 // u32 handle | u64 n | u16 code | rest payload, or text if there is a code
	TypeLed       Type = 0x96 // u32 ref | u32 handle | str8 kind | str8 name | bytes16 token
	TypeNotice    Type = 0x97 // u32 handle (0: all players) | str16 text
	TypeProbe     Type = 0x98 // u32 handle | u32 nonce
	TypeUpdate    Type = 0x99 // str8 current | str8 page
	TypePaused    Type = 0x9A // u32 handle | u8 1 = the room waits for other players
	TypeTiming    Type = 0x9B // u32 handle | u8 ticks | u8 asks
)

// Mode selects whether a join uses an existing room or creates one.
type Mode uint8

// The modes of a join.
const (
	ModeJoin         Mode = 0 // the room must exist
	ModeCreate       Mode = 1 // the room must not exist
	ModeJoinOrCreate Mode = 2
	ModeAny          Mode = 3 // any open room of the kind, or a new one; the name is empty
	ModeSpectate     Mode = 4 // watch an existing room without being a member
)

// How describes how a client was attached to its membership.
type How uint8

// The outcomes of an attach. After HowGap and HowRewound the room sends its full state.
const (
	HowJoined  How = 0 // a new member; messages from..to, if any, were sent since its join and are lost
	HowResumed How = 1 // nothing was lost; the missed messages follow
	HowGap     How = 2 // the resume window was exceeded: messages from..to are lost to this client
	HowRewound How = 3 // the room was restored from a checkpoint: its later changes are undone
)

// Hello opens a connection.
type Hello struct {
	Minor    uint8
	Instance Instance
	Token    []byte
	Agent    string
	// Guest is the guest token from an earlier Welcome. Any other non-empty value asks for a new one.
	Guest string
}

// Join requests membership of a room.
type Join struct {
	Ref  uint32
	Mode Mode
	Kind string
	Name string
	Data []byte
	JoinKey
}

// Resume resumes a membership. At is the last reliable message that the client handled. Data is the original join data,
// which is needed if the room was restored to a point before the join. State is the last shared state that the client
// applied, or zero.
type Resume struct {
	Ref   uint32
	Token []byte
	At    Position
	Data  []byte
	State StatePosition
}

// InputFrame is one input.
type InputFrame struct {
	Handle  Handle
	N       Input
	Payload []byte
}

// Request is an input that expects a response (an RPC). The client has received the responses to all its requests up to
// Answered.
//
// If the room has already handled input N, it resends the response and ignores the payload.
type Request struct {
	Handle   Handle
	N        Input
	Answered Input
	Payload  []byte
}

// Skip abandons inputs From to To, which the client no longer has.
type Skip struct {
	Handle   Handle
	From, To Input
}

// Leave ends a membership.
type Leave struct {
	Handle Handle
	N      Input
	// GivesUp also ends a seat that belongs to the user. Otherwise only this client's part in it ends.
	GivesUp bool
}

// Welcome is the response to a Hello. The client must send a message at least every Heartbeat milliseconds, and should
// close the connection if it receives nothing for twice that time. InputLimit is the maximum size of an input in bytes.
//
// FrameRate and ByteRate are the gateway's rate limits in messages and bytes per second, with bursts of up to twice
// that.
type Welcome struct {
	Minor      uint8
	Heartbeat  uint32
	InputLimit uint32
	Gateway    string
	FrameRate  uint32
	ByteRate   uint32
	User       string // the client's user name; empty if it is anonymous
	Guest      string // if not empty, the guest token for later hellos
	Supported  uint8  // the gateway's own minor version; Minor is the lower of both sides'
}

// Attach holds the fields that Joined and Attached share: the room's host, the message after which its output
// continues, and how many of this client's inputs it has.
//
// Count is the number of reliable messages addressed to the member up to and including Seq. Ack frames continue the
// count, so that a client can verify that it missed none. From and To are the messages that were lost (HowGap) or
// undone (HowRewound), or 0 if unknown.
//
// Shares is true if the room has shared state, which follows in TypeState frames. It is the last field of the frames
// that hold an Attach, and is omitted if false.
type Attach struct {
	How         How
	Host        string
	Epoch       Epoch
	Incarnation Incarnation
	Seq         Seq
	Count       uint64
	Applied     Input
	Durable     Input
	From, To    Seq
	Shares      bool
}

// Joined is the response to a Join or a Resume:
//
//	u32 ref | u32 handle | str8 kind | str8 name | u64 member | attach | bytes16 token [| u8 shares]
//
// attach is
//
//	u8 how | str8 host | u64 epoch | u64 incarnation | u64 seq | u64 count | u64 applied | u64 durable | u64 from | u64 to
type Joined struct {
	Ref    uint32
	Handle Handle
	Kind   string
	Name   string
	Member MemberID
	Attach
	Token []byte
}

// Attached reports that a room has a new owner, or that the link to its owner was restored, and the outcome for the
// membership:
//
//	u32 handle | attach | bytes16 token [| u8 shares]
type Attached struct {
	Handle Handle
	Attach
	Token []byte
}

// Ack acknowledges a client's inputs. The room has handled those up to Applied. The client may discard those up to
// Durable.
type Ack struct {
	Handle  Handle
	Applied Input
	Durable Input
	Count   uint64
}

// ErrorFrame reports an error for the request Ref, for the room Handle or, if both are 0, for the connection.
type ErrorFrame struct {
	Ref    uint32
	Handle Handle
	Error
}

var be = binary.BigEndian
