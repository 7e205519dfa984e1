// Package journal has the entries of a room's write-ahead log, and reads stored journals without the game's code.
//
// Each event that reaches the handler, and each tick, is recorded with its room time before it is handled. Output carries
// the number of the entry that it depends on, and the host releases it once that entry is stored, together with its
// result; see package result.
//
// A recovery needs only the results. The events serve "limpet replay", for which the handler's time does not follow the
// clock: it is the time of the last entry or tick.
package journal

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/admit"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/wire"
)

// Kind is the type of a journal entry.
type Kind uint8

// Entry kinds, with their encodings. The journal records the passage of time
// and each event that reaches the handler, after the room has validated it.
const (
	Start   Kind = 1  // u8 why | u64 age | u64 seed | u64 epoch | each: str8 key, str8 value: Start was called
	Epoch   Kind = 2  // u64 epoch: like Moved, and all members were disconnected; up to 0.13.0
	Join    Kind = 3  // u64 member | u32 generation | 16B instance | str8 user | bytes16 data | bytes16 claims [| str8 from]
	Attach  Kind = 4  // u64 member | u32 generation | u32 proved | 16B instance | u8 resync | bytes16 claims
	Input   Kind = 5  // u64 member (with requestMark for a request) | u64 n | rest payload
	Skip    Kind = 6  // u64 member | u64 to: inputs were discarded or skipped
	Leave   Kind = 7  // u64 member | u64 n | u8 skipped
	Drop    Kind = 8  // each: u64 member (with redirectMark for a member removed from its redirect)
	Reserve Kind = 9  // u64 to: the ticks up to this one will run
	Pass    Kind = 10 // u64 n: n ticks were skipped
	Clock   Kind = 11 // timers and grace periods expire, in a room without ticks
	Durable Kind = 12 // u64 n: the first n pending functions of Durable ran
	Moved   Kind = 13 // u64 epoch: a new instance after a live migration or a failover; members stay connected
	Kick    Kind = 14 // u64 member | rest reason: by an operator
	Close   Kind = 15 // rest reason: by an operator
	Command Kind = 16 // u8 what | 16B id | rest data: by a backend
	Task    Kind = 17 // u64 n | u8 failed | u16 status | str16 text | rest result: a task finished; n = 0 marks pending tasks
	Message Kind = 18 // a mail.Event: a message from another room, a reply, or a step of their protocol
	Alarm   Kind = 24 // the preceding entries have set alarms
	// admittedJoin is the stored form of an Join with a result of the admit function.
	admittedJoin Kind = 27 // bytes16 result | as Join
	Lookup       Kind = 28 // 16B id | str8 from | rest data: by Applicant.Lookup
	Target       Kind = 30 // a mail.Event: the target of transit N was found, or cannot be
	Admitted     Kind = 31 // u64 member | rest result: of the admit function, for the offer that follows

	RTT Kind = 40 // u64 member | u64 round-trip time
	// timedInput is the encoding of an Input with a view time: u64 age precedes its fields.
	timedInput Kind = 41

	// Optional entries are stored as an Task for task 0. Its result is
	// u8 kind | u8 flag | rest data.

	Effects Kind = 50 // what the last event has issued; up to 0.14.0, see WriterOf
	Retry   Kind = 51 // u64 ID of a failed call; the flag is set if it is discarded, and the ID may then be 0 for all
	Copied  Kind = 52 // u64 incarnation: the preceding entries are an original of that incarnation
	Result  Kind = 53 // a piece of the result of all preceding entries, or nothing; the flag is set if more follow
	Hold    Kind = 56 // u8 phase | u64 since | u64 limit: the room's hold has changed; the flag is set if ticks omit the pause
	Pulse   Kind = 57 // the room was running
	Resume  Kind = 58 // u64 age: Start was called in a new instance; the flag is set after a migration
	Sent    Kind = 60 // u64 member | u64 n | u64 time: when the input that follows was sent
	Release Kind = 61 // u64 member: a seat that belongs to a user has lost its holder
	Crowd   Kind = 62 // u64 time: grace periods were prolonged then, because clients were waiting for a gateway

	// Tick is never stored. A trace receives it for each tick.
	Tick Kind = 0
)

var entryNames = [...]string{
	"tick", "start", "epoch", "join", "attach", "input", "skip", "leave", "drop", "reserve", "pass", "clock", "durable",
	"moved", "kick", "close", Command: "command", Task: "task", Message: "message",
	Alarm: "alarms set", Lookup: "lookup", Target: "target of a transfer",
	Admitted: "result of Admit",
	RTT:      "round trip",
	Effects:  "effects",
	Retry:    "retry of a failed call",
	Copied:   "end of an original",
	Result:   "result",
	Hold:     "wait for members",
	Pulse:    "pulse",
	Resume:   "resume",
	Sent:     "time of an input",
	Release:  "release of a seat",
	Crowd:    "wait for a crowd",
}

// String returns the kind's name.
func (k Kind) String() string {
	if int(k) < len(entryNames) && entryNames[k] != "" {
		return entryNames[k]
	}
	return fmt.Sprintf("kind %d", uint8(k))
}

const (
	firstOptional    = Effects
	maxOptionalBytes = rooms.MaxTaskBytes - 2
)

// StartsInstance reports whether e is the first entry that an instance writes.
func (e *Entry) StartsInstance() bool {
	return e.Kind == Start || e.Kind == Epoch || e.Kind == Moved
}

// requestMark is set in the member ID of a request's entry.
const requestMark wire.MemberID = 1 << 63

// redirectMark is set in the member IDs of a drop entry that removes members from
// their redirects.
const redirectMark wire.MemberID = 1 << 63

// Entry is one entry of a room's journal. Every entry starts with
//
//	u8 kind | u64 room time in Unix ns | u64 ticks run | u64 sequence
//
// The tick count and the sequence are those before the event. A replay uses
// them to position the entry and to detect divergence.
type Entry struct {
	Kind   Kind
	Number uint64 // position in the journal
	Now    time.Time
	Tick   uint64
	Seq    wire.Seq

	Member     wire.MemberID
	Members    []wire.MemberID // drop
	Generation wire.Generation
	Proved     wire.Generation
	Instance   wire.Instance
	User       string
	Data       []byte // join, input, command: the data; kick, close: the reason
	Claims     []byte
	From       wire.RoomID // join: the source room of a transfer; lookup: its sender
	Admitted   []byte      // join: the result of the admit function
	Input      wire.Input
	Count      uint64        // reserve, pass, durable: the count; command: its type
	Flag       bool          // attach: resync; drop: from redirects; input: request; leave: skipped; start: restored
	Age        time.Duration // start: of the checkpoint; input: of the view time; round trip: its duration
	Seed       uint64
	Epoch      wire.Epoch
	Labels     map[string]string // start: the labels of a new room
	Failed     *rooms.TaskError  // task
	Message    *mail.Event
}

// String returns a human-readable description of the entry.
func (e Entry) String() string {
	s := e.Kind.String()
	switch e.Kind {
	case Tick:
		return fmt.Sprintf("tick %d", e.Tick+1)
	case Task:
		if e.Count == 0 {
			s = "pending tasks"
		}
	case Message:
		s = e.Message.String()
	case Join, Attach:
		s = fmt.Sprintf("%s of member %d", s, e.Member)
	case Input, Leave, Skip:
		if e.Kind == Input && e.Flag {
			s = "request"
		}
		s = fmt.Sprintf("%s %d of member %d", s, e.Input, e.Member)
	case Kick, RTT:
		s = fmt.Sprintf("%s of member %d", s, e.Member)
	case Drop:
		if e.Flag {
			s = "end of the transfer"
		}
		s = fmt.Sprintf("%s of members %v", s, e.Members)
	}
	return fmt.Sprintf("entry %d (%s)", e.Number, s)
}

// Append encodes the entry onto b.
func (e *Entry) Append(b []byte) []byte {
	be := binary.BigEndian
	kind := e.Kind
	if kind == Join && len(e.Admitted) > 0 {
		kind = admittedJoin
	}
	if kind == Input && e.Age != 0 {
		kind = timedInput
	}
	if kind >= firstOptional {
		kind = Task
	}
	b = append(b, byte(kind))
	b = be.AppendUint64(b, uint64(e.Now.UnixNano()))
	b = be.AppendUint64(b, e.Tick)
	b = be.AppendUint64(b, uint64(e.Seq))
	switch kind {
	case admittedJoin:
		b = e.appendMember(wire.AppendBytes16(b, e.Admitted))
	case Lookup:
		b = append(wire.AppendStr8(append(b, e.Instance[:]...), string(e.From)), e.Data...)
	case timedInput:
		b = e.appendMember(be.AppendUint64(b, uint64(e.Age)))
	case RTT:
		b = be.AppendUint64(be.AppendUint64(b, uint64(e.Member)), uint64(e.Age))
	case Start:
		b = append(b, flag(e.Flag))
		b = be.AppendUint64(b, uint64(e.Age))
		b = be.AppendUint64(b, e.Seed)
		b = be.AppendUint64(b, uint64(e.Epoch))
		for _, k := range slices.Sorted(maps.Keys(e.Labels)) {
			b = wire.AppendStr8(wire.AppendStr8(b, k), e.Labels[k])
		}
	case Epoch, Moved:
		b = be.AppendUint64(b, uint64(e.Epoch))
	case Reserve, Pass, Durable:
		b = be.AppendUint64(b, e.Count)
	case Drop:
		for _, id := range e.Members {
			if e.Flag {
				id |= redirectMark
			}
			b = be.AppendUint64(b, uint64(id))
		}
	case Kick, Admitted:
		b = append(be.AppendUint64(b, uint64(e.Member)), e.Data...)
	case Close:
		b = append(b, e.Data...)
	case Command:
		b = append(append(append(b, byte(e.Count)), e.Instance[:]...), e.Data...)
	case Task:
		failed := cmp.Or(e.Failed, &rooms.TaskError{})
		b = append(be.AppendUint64(b, e.Count), flag(e.Failed != nil))
		b = wire.AppendBytes16(be.AppendUint16(b, uint16(failed.Status)), []byte(failed.Text))
		if e.Kind != kind {
			b = append(b, byte(e.Kind), flag(e.Flag))
		}
		b = append(b, e.Data...)
	case Message, Target:
		b = e.Message.Append(b)
	case Join, Attach, Input, Skip, Leave:
		b = e.appendMember(b)
	}
	return b
}

func (e *Entry) appendMember(b []byte) []byte {
	be := binary.BigEndian
	id := e.Member
	if e.Kind == Input && e.Flag {
		id |= requestMark
	}
	b = be.AppendUint64(b, uint64(id))
	switch e.Kind {
	case Join:
		b = append(be.AppendUint32(b, uint32(e.Generation)), e.Instance[:]...)
		b = wire.AppendBytes16(wire.AppendBytes16(wire.AppendStr8(b, e.User), e.Data), e.Claims)
		if e.From != "" {
			b = wire.AppendStr8(b, string(e.From))
		}
		return b
	case Attach:
		b = be.AppendUint32(be.AppendUint32(b, uint32(e.Generation)), uint32(e.Proved))
		return wire.AppendBytes16(append(append(b, e.Instance[:]...), flag(e.Flag)), e.Claims)
	}
	b = be.AppendUint64(b, uint64(e.Input))
	if e.Kind == Leave {
		return append(b, flag(e.Flag))
	}
	return append(b, e.Data...)
}

func flag(on bool) byte {
	if on {
		return 1
	}
	return 0
}

// Decode decodes one entry. Data aliases b.
func Decode(number uint64, b []byte) (Entry, error) {
	r := wire.NewReader(b)
	e := Entry{Number: number, Kind: Kind(r.U8("kind"))}
	e.Now = time.Unix(0, int64(r.U64("time")))
	e.Tick = r.U64("tick")
	e.Seq = wire.Seq(r.U64("seq"))
	switch e.Kind {
	case admittedJoin:
		e.Kind, e.Admitted = Join, r.Bytes16("result", admit.MaxResult)
		e.readMember(&r)
	case Lookup:
		copy(e.Instance[:], r.Fixed("id", len(e.Instance)))
		e.From = wire.RoomID(r.Str8("from", wire.MaxKindLen+1+wire.MaxRoomNameLen))
		e.Data = r.Rest("data", rooms.MaxMessageBytes)
	case timedInput:
		e.Kind, e.Age = Input, time.Duration(r.U64("age"))
		e.readMember(&r)
	case RTT:
		e.Member, e.Age = wire.MemberID(r.U64("member")), time.Duration(r.U64("round trip"))
	case Start:
		e.Flag = r.U8("why") == 1
		e.Age, e.Seed, e.Epoch = time.Duration(r.U64("age")), r.U64("seed"), wire.Epoch(r.U64("epoch"))
		e.readLabels(&r)
	case Epoch, Moved:
		e.Epoch = wire.Epoch(r.U64("epoch"))
	case Reserve, Pass, Durable:
		e.Count = r.U64("count")
	case Drop:
		for r.Err() == nil && r.Len() > 0 {
			id := wire.MemberID(r.U64("member"))
			e.Flag, e.Members = id&redirectMark != 0, append(e.Members, id&^redirectMark)
		}
	case Kick:
		e.Member = wire.MemberID(r.U64("member"))
		e.Data = r.Rest("reason", wire.MaxReasonLen)
	case Admitted:
		e.Member = wire.MemberID(r.U64("member"))
		e.Data = r.Rest("result", admit.MaxResult)
	case Close:
		e.Data = r.Rest("reason", wire.MaxReasonLen)
	case Command:
		e.Count = uint64(r.U8("what"))
		copy(e.Instance[:], r.Fixed("id", len(e.Instance)))
		e.Data = r.Rest("data", wire.MaxPayload)
	case Task:
		e.Count = r.U64("n")
		isFailed := r.U8("failed") == 1
		failed := rooms.TaskError{Status: int(r.U16("status")), Text: string(r.Bytes16("text", wire.MaxReasonLen))}
		if isFailed {
			e.Failed = &failed
		}
		e.Data = r.Rest("answer", rooms.MaxTaskBytes)
		if e.Count == 0 && len(e.Data) >= 2 && Kind(e.Data[0]) >= firstOptional {
			e.Kind, e.Flag, e.Data = Kind(e.Data[0]), e.Data[1] == 1, e.Data[2:]
		}
	case Join, Attach, Input, Skip, Leave:
		e.readMember(&r)
	case Message, Target:
		e.Message = new(mail.ReadEvent(&r))
	case Clock, Alarm:
	default:
		r.Fail(fmt.Errorf("unknown %s", e.Kind))
	}
	if err := r.Err(); err != nil {
		return e, fmt.Errorf("decode journal entry %d: %w", number, err)
	}
	if n := r.Len(); n > 0 {
		return e, fmt.Errorf("decode journal entry %d: %d trailing bytes", number, n)
	}
	return e, nil
}

func (e *Entry) readLabels(r *wire.Reader) {
	for r.Err() == nil && r.Len() > 0 && len(e.Labels) < wire.MaxLabels {
		if e.Labels == nil {
			e.Labels = map[string]string{}
		}
		k := r.Str8("label", wire.MaxLabelBytes)
		e.Labels[k] = r.Str8("label", wire.MaxLabelBytes)
	}
}

func (e *Entry) readMember(r *wire.Reader) {
	e.Member = wire.MemberID(r.U64("member"))
	switch e.Kind {
	case Join:
		e.Generation = wire.Generation(r.U32("generation"))
		copy(e.Instance[:], r.Fixed("instance", len(e.Instance)))
		e.User = r.Str8("user", wire.MaxUserLen)
		e.Data = r.Bytes16("data", wire.MaxJoinData)
		e.Claims = r.Bytes16("claims", peer.MaxClaims)
		if r.Err() == nil && r.Len() > 0 {
			e.From = wire.RoomID(r.Str8("from", wire.MaxKindLen+1+wire.MaxRoomNameLen))
		}
	case Attach:
		e.Generation, e.Proved = wire.Generation(r.U32("generation")), wire.Generation(r.U32("proved"))
		copy(e.Instance[:], r.Fixed("instance", len(e.Instance)))
		e.Flag = r.U8("resync") == 1
		e.Claims = r.Bytes16("claims", peer.MaxClaims)
	case Input:
		e.Flag, e.Member = e.Member&requestMark != 0, e.Member&^requestMark
		e.Input = wire.Input(r.U64("n"))
		e.Data = r.Rest("payload", wire.MaxInput)
	default:
		e.Input = wire.Input(r.U64("n"))
		if e.Kind == Leave {
			e.Flag = r.U8("passed over") == 1
		}
	}
}

// ReleaseOf returns the Release of a member.
func ReleaseOf(id wire.MemberID) Entry {
	return Entry{Kind: Release, Data: binary.BigEndian.AppendUint64(nil, uint64(id))}
}

// Released returns the member of a Release.
func (e *Entry) Released() wire.MemberID {
	r := wire.NewReader(e.Data)
	return wire.MemberID(r.U64("member"))
}

// CrowdAt returns the Crowd of a room time.
func CrowdAt(t time.Time) Entry {
	return Entry{Kind: Crowd, Data: binary.BigEndian.AppendUint64(nil, uint64(t.UnixNano()))}
}

// Crowded returns the time of a Crowd.
func (e *Entry) Crowded() time.Time {
	r := wire.NewReader(e.Data)
	return time.Unix(0, int64(r.U64("time")))
}

// Optional reports whether builds that do not know an entry of this kind ignore it.
func (k Kind) Optional() bool { return k >= firstOptional }

// Values of Entry.Count for a Command.
const (
	CommandOnce    = iota // a command without a receipt
	CommandKeyed          // a command with a receipt
	NewSettings           // the settings of a new room
	PlayerSettings        // likewise, from the player whose member ID starts Entry.Instance
)

// Pieces cuts data for optional entries, and reports for each piece whether more follow.
func Pieces(data []byte) iter.Seq2[[]byte, bool] {
	return func(yield func([]byte, bool) bool) {
		for at := 0; at < len(data); at += maxOptionalBytes {
			end := min(at+maxOptionalBytes, len(data))
			if !yield(data[at:end], end < len(data)) {
				return
			}
		}
	}
}
