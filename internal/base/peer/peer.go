// Package peer encodes and decodes the one-way messages about rooms that gateways and room
// hosts exchange over a link. The link's kind byte selects the frame. The comment on each kind gives the layout of its
// body, in the notation of package wire.
//
// A gateway refers to a room on a link by a handle that it chooses. The first Attach with a handle binds it, and
// Release frees it. Every message about a member carries the generation of the member's connection, so that a delayed
// message from an old connection cannot affect a newer one.
package peer

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/limpet-games/limpet/wire"
)

// Kind selects a frame. This package owns the link kinds 0x40 to 0x5f.
type Kind = uint8

// From gateways to hosts.
const (
	KindAttach  Kind = 0x40 // see Attach
	KindInput   Kind = 0x41 // u32 handle | u64 member | u32 generation | u64 n | rest payload
	KindSkip    Kind = 0x42 // u32 handle | u64 member | u32 generation | u64 from | u64 to
	KindLeave   Kind = 0x43 // u32 handle | u64 member | u32 generation | u64 n [| u8 gives up]
	KindDetach  Kind = 0x44 // u32 handle | u64 member | u32 generation [| u8 displaced]: the member disconnected
	KindRelease Kind = 0x45 // u32 handle
	KindBehind  Kind = 0x46 // u32 handle | u64 member | u32 generation | u64 state epoch | u64 version: see AppendBehind
	KindRequest Kind = 0x47 // u32 handle | u64 member | u32 generation | u64 n | u64 answered | rest payload: see AnswersRequests

	KindTimedInput   Kind = 0x4a // like KindInput, with u64 view time before the payload: see AcceptsViews
	KindTimedRequest Kind = 0x4b // like KindRequest, in the same way
	KindEcho         Kind = 0x4c // u32 handle | u64 member | u32 generation | u32 nonce: see wire.Probe
	KindClock        Kind = 0x4d // u64 nanoseconds: see Deadline
	KindAges         Kind = 0x4e // u32 handle | u64 member | u32 generation | rest list: see wire.Ages
)

// From hosts to gateways.
const (
	KindAttached Kind = 0x50 // u32 handle | u64 member | u32 generation | attach (see wire.Joined) [| u8 shares | u8 answers requests | u8 accepts views [| u8 departed]]
	KindRefused  Kind = 0x51 // u32 handle | u64 member | u32 generation | u16 code | u32 retry ms | str16 text | optionally Led (with CodeKicked) or str8 reason
	KindOutput   Kind = 0x52 // see Output
	KindAcks     Kind = 0x53 // u32 handle | u64 epoch | then for each: u64 member | u64 applied | u64 durable | u64 count
	KindTell     Kind = 0x54 // u32 handle | u64 member | u32 generation | rest client frame, for that member only
	KindLeft     Kind = 0x55 // u32 handle | u64 member | u32 generation | u16 code | str16 text: the membership ended
	KindGone     Kind = 0x56 // u32 handle | u64 epoch | u16 code | str16 text: see Gone
	KindMoved    Kind = 0x57 // u32 handle | u64 epoch | u64 next epoch | u64 incarnation | str8 node | str8 address: see Moved
	KindSync     Kind = 0x5a // u32 handle | u64 member | u32 generation | u8 begins: see AppendSync
	KindDeadline Kind = 0x5b // u32 handle | u64 epoch | u64 at | u32 every, both in nanoseconds: see Deadline
)

// Why is the reason for an Attach.
type Why uint8

// The reasons for an Attach.
const (
	WhyJoin     Why = 0 // a new membership, with an ID that the gateway picked
	WhyResume   Why = 1 // a client reconnected with a token; Generation is the token's
	WhyReattach Why = 2 // the gateway lost the room's host or was redirected; the client stayed connected
	WhyBehind   Why = 3 // like WhyReattach, for a slow client, which gets the full state

	whyCreate   Why = 4 // the encoding of Attach.Creates
	whyExisting Why = 5 // the encoding of WhyJoin with SeatExisting, for the same purpose
)

// Attach binds a membership to a gateway's connection:
//
//	u32 handle | u64 member | u32 generation | 16B instance | u8 why | u64 incarnation
//	| u64 epoch | u64 seq | str8 kind | str8 name | str8 user | bytes16 data
//	[| bytes16 claims [| u64 state epoch | u64 version [| u64 conn [| u8 tentative [| u64 token epoch [| u16 sent
//	[| u8 seat flags [| u32 silence in microseconds]]]]]]]]
//
// An Attach may be repeated. A host that knows the member reattaches it. A host that does not, because the room was
// restored to a point before the join, admits the member with Data.
//
// At is the last reliable message written to the client. Incarnation is 0 for a new membership; a room with a different
// incarnation replies wire.CodeEnded. Claims is a JSON object, omitted if the user's token had no claims. State is the
// last shared state written or queued for the client, omitted if there is none and TokenEpoch and the fields after it are 0.
type Attach struct {
	Handle      wire.Handle
	Member      wire.MemberID
	Generation  wire.Generation
	Instance    wire.Instance
	Why         Why
	Creates     bool // with WhyJoin: the room must have been created for Member
	Incarnation wire.Incarnation
	At          wire.Position
	Room        wire.RoomID
	User        string
	Data        []byte
	Claims      []byte
	State       wire.StatePosition
	Conn        ConnID
	Tentative   bool       // the room may respond with ConfirmResume
	TokenEpoch  wire.Epoch // the room's epoch when it issued Generation; if 0, the room takes that of At
	Sent        InputMark  // the last input that the client has sent on this connection
	Seat        SeatFlags  // with WhyJoin
	Settings    Digest     // of the settings with which the join would create the room, or 0
	// Silence is the time since the gateway got the room's last message of At's epoch, or 0 if that is unknown. A rewound
	// room learns from it how far members had seen it run.
	Silence time.Duration
}

// ConfirmResume is the text sent with CodeBusy if another connection has resumed since a tentative resume's token was
// issued. The resume may be a delayed one of a client that has reconnected or reloaded. If its connection is still open, the
// gateway repeats it without Tentative.
const ConfirmResume = "another client has resumed the membership"

// ReplacedByItself is the text sent with CodeReplaced when both connections belong to the same client instance, so that
// either may be the live one: a resume on a broken connection can arrive after the resume on its successor. The gateway
// then closes the connection instead of ending the membership, and the client resumes.
const ReplacedByItself = "another connection of the same client holds the membership"

// ConnID identifies a client connection in logs and operator commands. Clients never see it.
type ConnID uint64

// NewConnID returns a random connection ID. Collisions within a cluster are very unlikely.
func NewConnID() ConnID { return ConnID(rand.Uint64()>>14 + 1) }

// String returns the ID as it appears in logs, or "" for the zero ID.
func (c ConnID) String() string {
	if c == 0 {
		return ""
	}
	return strconv.FormatUint(uint64(c), 36)
}

// MaxClaims is the maximum size of Attach.Claims in bytes.
const MaxClaims = 2 << 10

// Append encodes the body onto b.
func (f Attach) Append(b []byte) []byte {
	b = appendWho(b, Who{f.Handle, f.Member, f.Generation})
	b = append(b, f.Instance[:]...)
	if f.Creates {
		f.Why = whyCreate
	} else if f.Why == WhyJoin && f.Seat.Has(SeatExisting) {
		f.Why = whyExisting
	}
	b = append(b, byte(f.Why))
	b = be.AppendUint64(b, uint64(f.Incarnation))
	b = be.AppendUint64(b, uint64(f.At.Epoch))
	b = be.AppendUint64(b, uint64(f.At.Seq))
	b = wire.AppendStr8(b, f.Room.Kind())
	b = wire.AppendStr8(b, f.Room.Name())
	b = wire.AppendStr8(b, f.User)
	b = wire.AppendBytes16(b, f.Data)
	// Except for State, an optional field is present if it or a later one is set.
	hasSilence := f.Silence >= time.Microsecond || f.Settings != 0
	hasSeat := f.Seat != 0 || hasSilence
	hasSent := f.Sent.Known() || hasSeat
	hasTokenEpoch := f.TokenEpoch != 0 || hasSent
	hasTentative := f.Tentative || hasTokenEpoch
	hasConn := f.Conn != 0 || hasTentative
	if len(f.Claims) == 0 && f.State == (wire.StatePosition{}) && !hasConn {
		return b
	}
	b = f.State.Append(wire.AppendBytes16(b, f.Claims))
	if f.State == (wire.StatePosition{}) && hasTokenEpoch { // a reader would take the next 16 bytes for it
		b = append(b, make([]byte, 16)...)
	}
	if hasConn {
		b = be.AppendUint64(b, uint64(f.Conn))
	}
	if f.Tentative {
		b = append(b, 1)
	} else if hasTentative {
		b = append(b, 0)
	}
	if hasTokenEpoch {
		b = be.AppendUint64(b, uint64(f.TokenEpoch))
	}
	if hasSent {
		b = be.AppendUint16(b, uint16(f.Sent))
	}
	if hasSeat {
		b = append(b, byte(f.Seat))
	}
	if hasSilence {
		b = be.AppendUint32(b, uint32(min(f.Silence.Microseconds(), math.MaxUint32)))
	}
	if f.Settings != 0 {
		b = be.AppendUint32(append(b, wire.MinMinor), uint32(f.Settings))
	}
	return b
}

// DecodeAttach decodes a body of KindAttach. Data and Claims alias p.
func DecodeAttach(p []byte) (Attach, error) {
	r := wire.NewReader(p)
	who := readWho(&r)
	f := Attach{Handle: who.Handle, Member: who.Member, Generation: who.Generation}
	copy(f.Instance[:], r.Fixed("instance", len(f.Instance)))
	f.Why = Why(r.U8("why"))
	switch f.Why {
	case whyCreate:
		f.Why, f.Creates = WhyJoin, true
	case whyExisting:
		f.Why, f.Seat = WhyJoin, SeatExisting
	}
	f.Incarnation = wire.Incarnation(r.U64("incarnation"))
	f.At = wire.Position{Epoch: wire.Epoch(r.U64("epoch")), Seq: wire.Seq(r.U64("seq"))}
	kind, name := r.Str8("kind", wire.MaxKindLen), r.Str8("name", wire.MaxRoomNameLen)
	if r.Err() == nil {
		r.Fail(wire.CheckKind(kind))
		r.Fail(wire.CheckName(name))
	}
	f.Room = wire.Room(kind, name)
	f.User = r.Str8("user", wire.MaxUserLen)
	f.Data = r.Bytes16("data", wire.MaxJoinData)
	if r.Err() == nil && r.Len() > 0 {
		if f.Claims = r.Bytes16("claims", MaxClaims); len(f.Claims) == 0 {
			f.Claims = nil // the same as when the field is absent
		}
		f.State = wire.ReadStatePosition(&r)
		if r.Err() == nil && r.Len() > 0 {
			f.Conn = ConnID(r.U64("conn"))
		}
		f.Tentative = r.Err() == nil && r.Len() > 0 && r.U8("tentative") == 1
		if r.Err() == nil && r.Len() > 0 {
			f.TokenEpoch = wire.Epoch(r.U64("token epoch"))
		}
		if r.Err() == nil && r.Len() > 0 {
			f.Sent = InputMark(r.U16("sent"))
		}
		if r.Err() == nil && r.Len() > 0 {
			f.Seat |= SeatFlags(r.U8("seat flags"))
		}
		if r.Err() == nil && r.Len() > 0 {
			f.Silence = time.Duration(r.U32("silence")) * time.Microsecond
		}
		if r.Err() == nil && r.Len() > 1 {
			r.U8("minor") // of the client; only hosts of 0.14.0 read it
			f.Settings = Digest(r.U32("settings"))
		}
	}
	return f, named(&r, "attach")
}

// Who identifies the membership that sends or receives a message.
type Who struct {
	Handle     wire.Handle
	Member     wire.MemberID
	Generation wire.Generation
}

func appendWho(b []byte, w Who) []byte {
	b = be.AppendUint32(b, uint32(w.Handle))
	b = be.AppendUint64(b, uint64(w.Member))
	return be.AppendUint32(b, uint32(w.Generation))
}

func readWho(r *wire.Reader) Who {
	return Who{
		Handle:     wire.Handle(r.U32("handle")),
		Member:     wire.MemberID(r.U64("member")),
		Generation: wire.Generation(r.U32("generation")),
	}
}

// AppendInput encodes a body of KindInput.
func AppendInput(b []byte, w Who, n wire.Input, payload []byte) []byte {
	return append(be.AppendUint64(appendWho(b, w), uint64(n)), payload...)
}

// DecodeInput decodes a body of KindInput. The payload aliases p.
func DecodeInput(p []byte) (w Who, n wire.Input, payload []byte, err error) {
	r := wire.NewReader(p)
	w = readWho(&r)
	n = wire.Input(r.U64("n"))
	payload = r.Rest("payload", wire.MaxInput)
	return w, n, payload, named(&r, "input")
}

// AppendRequest encodes a body of KindRequest.
func AppendRequest(b []byte, w Who, n, answered wire.Input, payload []byte) []byte {
	b = be.AppendUint64(appendWho(b, w), uint64(n))
	return append(be.AppendUint64(b, uint64(answered)), payload...)
}

// DecodeRequest decodes a body of KindRequest. The payload aliases p.
func DecodeRequest(p []byte) (w Who, n, answered wire.Input, payload []byte, err error) {
	r := wire.NewReader(p)
	w = readWho(&r)
	n, answered = wire.Input(r.U64("n")), wire.Input(r.U64("answered"))
	payload = r.Rest("payload", wire.MaxInput)
	return w, n, answered, payload, named(&r, "request")
}

// AppendSkip encodes a body of KindSkip.
func AppendSkip(b []byte, w Who, from, to wire.Input) []byte {
	b = be.AppendUint64(appendWho(b, w), uint64(from))
	return be.AppendUint64(b, uint64(to))
}

// DecodeSkip decodes a body of KindSkip.
func DecodeSkip(p []byte) (w Who, from, to wire.Input, err error) {
	r := wire.NewReader(p)
	w = readWho(&r)
	from, to = wire.Input(r.U64("from")), wire.Input(r.U64("to"))
	return w, from, to, named(&r, "skip")
}

// AppendLeave encodes a body of KindLeave.
func AppendLeave(b []byte, w Who, n wire.Input) []byte {
	return be.AppendUint64(appendWho(b, w), uint64(n))
}

// DecodeLeave decodes a body of KindLeave.
func DecodeLeave(p []byte) (w Who, n wire.Input, err error) {
	r := wire.NewReader(p)
	w = readWho(&r)
	n = wire.Input(r.U64("n"))
	return w, n, named(&r, "leave")
}

// AppendGivesUp adds wire.Leave.GivesUp to a body of KindLeave.
func AppendGivesUp(leave []byte) []byte { return append(leave, 1) }

// GivesUpSeat reports whether AppendGivesUp has added to a body of KindLeave.
func GivesUpSeat(leave []byte) bool {
	r := wire.NewReader(leave)
	readWho(&r)
	r.U64("n")
	return r.Len() > 0 && r.U8("gives up") == 1
}

// AppendDetach encodes a body of KindDetach.
func AppendDetach(b []byte, w Who) []byte { return appendWho(b, w) }

// DecodeDetach decodes a body of KindDetach.
func DecodeDetach(p []byte) (Who, error) {
	r := wire.NewReader(p)
	w := readWho(&r)
	return w, named(&r, "detach")
}

// AppendRelease encodes a body of KindRelease.
func AppendRelease(b []byte, h wire.Handle) []byte { return be.AppendUint32(b, uint32(h)) }

// DecodeRelease decodes a body of KindRelease.
func DecodeRelease(p []byte) (wire.Handle, error) {
	r := wire.NewReader(p)
	h := wire.Handle(r.U32("handle"))
	return h, named(&r, "release")
}

// AppendBehind encodes a body of KindBehind, which requests a catch-up state after the gateway has dropped state
// updates and the client has read the rest. The client's state is at least as new as at.
func AppendBehind(b []byte, w Who, at wire.StatePosition) []byte {
	b = be.AppendUint64(appendWho(b, w), uint64(at.StateEpoch))
	return be.AppendUint64(b, uint64(at.Version))
}

// DecodeBehind decodes a body of KindBehind.
func DecodeBehind(p []byte) (w Who, at wire.StatePosition, err error) {
	r := wire.NewReader(p)
	w = readWho(&r)
	at.StateEpoch, at.Version = wire.Epoch(r.U64("state epoch")), wire.Version(r.U64("version"))
	return w, at, named(&r, "behind")
}

var be = binary.BigEndian

func named(r *wire.Reader, frame string) error {
	if err := r.Err(); err != nil {
		return fmt.Errorf("%s message: %w", frame, err)
	}
	return nil
}
