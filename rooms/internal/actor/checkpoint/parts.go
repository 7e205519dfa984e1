package checkpoint

import (
	"iter"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/clock"
	"github.com/limpet-games/limpet/rooms/internal/actor/creator"
	"github.com/limpet-games/limpet/rooms/internal/actor/deadline"
	"github.com/limpet-games/limpet/rooms/internal/actor/failed"
	"github.com/limpet-games/limpet/rooms/internal/actor/poison"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/rooms/internal/kind/compat"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/rooms/internal/save/codec"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/wire"
)

// This file has what the parts of a room store, unless their packages declare that.

// Poison is a poison.ID.
type Poison struct {
	_        struct{} `cbor:",toarray"`
	Member   wire.MemberID
	Instance []byte
	N        wire.Input
}

// Timer is a pending timer.
type Timer struct {
	_    struct{} `cbor:",toarray"`
	Name string
	Due  int64 // in Unix nanoseconds

	Alarm bool `cbor:"-"` // saved separately, in Body.Alarms
}

// LateTimer is a timer or alarm that is due later than the handler believes.
type LateTimer struct {
	_     struct{} `cbor:",toarray"`
	Name  string
	Due   int64            // as in its timer
	Limit deadline.Instant // at which Now stops; not before the Now at which it was set
	SetAt deadline.Instant // if it was set during the current pause
}

// Presence is what the next instance needs to hide an outage.
type Presence struct {
	Known     bool             `cbor:"0,keyasint"`           // the members that are not Away were connected
	Away      []wire.MemberID  `cbor:"1,keyasint,omitempty"` // unless Body.Live has them
	Hold      clock.Hold       `cbor:"2,keyasint,omitzero"`
	MarksStop bool             `cbor:"4,keyasint,omitempty"` // see outage.Part.MarksStop
	Late      []LateTimer      `cbor:"5,keyasint,omitempty"`
	Silent    []wire.MemberID  `cbor:"7,keyasint,omitempty"` // the followers that nobody waited for
	NextTick  deadline.Instant `cbor:"8,keyasint,omitempty"` // for a playback, unless Body.Live has it
	CutOff    bool             `cbor:"9,keyasint,omitempty"` // see outage.Wait.AwaitsReconnects
}

// Seating is how a room's seats differ from its kind's.
type Seating struct {
	Max     int           `cbor:"1,keyasint,omitempty"` // 0 for the kind's MaxMembers
	Creator wire.MemberID `cbor:"2,keyasint,omitempty"` // the player who has created the room with settings
	// FirstUntil is the time until which only Creator may join. It is 0 once anybody has.
	FirstUntil deadline.Instant `cbor:"3,keyasint,omitempty"`
	Access     creator.Access   `cbor:"4,keyasint,omitempty"` // only if it is about tickets
	Settings   peer.Digest      `cbor:"9,keyasint,omitempty"` // of Creator's settings
}

// RTT is a member's round-trip time.
type RTT struct {
	_   struct{} `cbor:",toarray"`
	ID  wire.MemberID
	RTT time.Duration
}

// Writer names the build that writes the journal after a checkpoint.
type Writer struct {
	_      struct{} `cbor:",toarray"`
	Build  string
	Unused uint64
}

// Receipt records the response to a command.
type Receipt struct {
	_       struct{} `cbor:",toarray"`
	ID      []byte
	Sum     uint64 // hash of the command's data
	Answer  []byte
	Refused wire.Code
	Text    string
	Kept    commit.Promise `cbor:"-"` // must be durable before the response is sent
}

// Response is the result of a member's request.
type Response struct {
	_      struct{} `cbor:",toarray"`
	Member wire.MemberID
	N      wire.Input
	Code   wire.Code
	Data   []byte
	At     int64 // room time in Unix nanoseconds

	Saved commit.Promise `cbor:"-"` // must be durable before it is sent
}

// Deferral is a request or a message that awaits rooms.Respond.
type Deferral struct {
	_           struct{} `cbor:",toarray"`
	ID          uint64
	Member      wire.MemberID // 0 for a message
	From        wire.RoomID
	Incarnation wire.Incarnation // of From
	N           uint64           // of the input or the message
}

// ReplyShapes records the OnReply routes for which a checkpoint has messages:
// the route.Route.Shape by the type's name. Without it, a later build could not
// tell a route that it has lost from a message that never had one.
type ReplyShapes map[string]uint32

// Unresolved yields the game's messages that have no outcome.
func Unresolved(s *mail.Saved) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for i := 0; s != nil && i < len(s.Lanes); i++ {
			for _, list := range [...][]mail.Message{s.Lanes[i].Open, s.Lanes[i].Pending} {
				for _, m := range list {
					if m.Service == mail.Game && !yield(m.Data) {
						return
					}
				}
			}
		}
	}
}

// Remains is what a closed room keeps for its return.
type Remains struct {
	Change  string         `cbor:"1,keyasint,omitempty"` // the ID of the operator's close
	Calls   []*failed.Call `cbor:"2,keyasint,omitempty"` // that the handler has missed
	Bytes   int            `cbor:"3,keyasint,omitempty"` // of Calls, at most
	Ordered bool           `cbor:"4,keyasint,omitempty"` // an operator or the backend has closed the room

	Reason string `cbor:"-"` // for its members; stored as Body.Reason
}

// Delivery is a call of the handler that nobody would repeat.
type Delivery struct {
	Kind poison.Kind `cbor:"1,keyasint"`
	Name string      `cbor:"2,keyasint,omitempty"` // of the timer or the task, or the other room

	Sent    []byte           `cbor:"3,keyasint,omitempty"` // the message, or the task's payload
	Code    mail.Code        `cbor:"4,keyasint,omitempty"` // with Data, the outcome
	Data    []byte           `cbor:"5,keyasint,omitempty"`
	Key     string           `cbor:"6,keyasint,omitempty"` // this and the next two are of a task
	Age     time.Duration    `cbor:"7,keyasint,omitempty"`
	Failed  *rooms.TaskError `cbor:"8,keyasint,omitempty"`
	Members []rooms.MemberID `cbor:"9,keyasint,omitempty"` // this and the next are of a transfer
	Refused rooms.MemberID   `cbor:"10,keyasint,omitempty"`
	Shape   uint32           `cbor:"11,keyasint,omitempty"` // of a reply's route; see ReplyShapes
	SentBy  compat.ID        `cbor:"12,keyasint,omitempty"` // of a reply, the author of Sent
	Author  compat.ID        `cbor:"13,keyasint,omitempty"` // and that of Data
	Number  uint64           `cbor:"14,keyasint,omitempty"` // of a reply, the number of Sent if that was forwarded
	Notice  bool             `cbor:"15,keyasint,omitempty"` // of a reply, whether Sent is one of Body.Notices
}

// Harmless reports whether the outcome of a message may go unheard.
func (d *Delivery) Harmless() bool {
	isUnwanted := d.Code == mail.Refused || d.Code == mail.NoRoom
	return d.Code == mail.Replied || d.Notice && isUnwanted
}

// DeliveryOf returns the arguments of a failed call.
func DeliveryOf(c *failed.Call) (d Delivery, err error) {
	err = codec.Decoding.Unmarshal(c.Args, &d)
	return d, err
}

// DeliveryOfReply returns the call that passes the outcome e to the sender of a message.
func DeliveryOfReply(e *mail.Event, sent *mail.Message) Delivery {
	return Delivery{
		Kind: poison.Reply, Name: string(e.Peer.Room), Sent: sent.Data, Code: e.Code, Data: e.Data, SentBy: sent.Author, Author: e.Author(),
	}
}

// ReplyCall returns the call that passes an outcome to the handler.
func ReplyCall(e *mail.Event, sent mail.Message, due time.Time) *failed.Call {
	d := DeliveryOfReply(e, &sent)
	return &failed.Call{ID: sent.N, Method: d.Kind.String(), Name: stream.Reason(d.Name), Args: MustEncode(&d), Since: due.UnixNano(), Due: due.UnixNano()}
}
