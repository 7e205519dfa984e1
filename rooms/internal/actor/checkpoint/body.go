// Package checkpoint is the format in which a room is stored, and reads and edits it without the game's code.
//
// A [Body] is all that a room saves. A journal's results, deltas, copies and live migrations are all made of it, so a part
// whose state is in the Body needs nothing else for them.
//
// Builds ignore the keys that they do not know. A part whose loss would do harm therefore calls [Body.Require] with a
// format that earlier builds reject. No key is ever used for anything else.
package checkpoint

import (
	"fmt"

	"github.com/limpet-games/limpet/rooms/internal/actor/deadline"
	"github.com/limpet-games/limpet/rooms/internal/actor/failed"
	"github.com/limpet-games/limpet/rooms/internal/actor/spectate"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/rooms/internal/actor/task"
	"github.com/limpet-games/limpet/rooms/internal/actor/transfer"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/rooms/internal/save/codec"
	"github.com/limpet-games/limpet/wire"
)

// Versions of the checkpoint format. A room with pending tasks or transfers is
// saved as TasksFormat, so that builds without those features reject the
// checkpoint instead of dropping them. Likewise, ExtendedFormat is for the
// features that builds with TasksFormat lack, such as messages, and AwayFormat
// for those that 0.14.0 lacks, such as forwarded requests.
const (
	BaseFormat     = 1
	TasksFormat    = 2
	ExtendedFormat = 3
	AwayFormat     = 4

	LatestFormat = AwayFormat // the highest that this build reads
)

// Body is the body of a checkpoint, encoded as CBOR. The embedded transfer.Saved has further keys. Those from 190 on are unused.
type Body struct {
	Format   int               `cbor:"0,keyasint"`
	Epoch    wire.Epoch        `cbor:"1,keyasint"`
	Seq      wire.Seq          `cbor:"2,keyasint"`
	Members  []Member          `cbor:"3,keyasint,omitempty"` // written by package record
	Rand     []byte            `cbor:"4,keyasint"`
	Timers   []Timer           `cbor:"5,keyasint,omitempty"`
	Labels   map[string]string `cbor:"6,keyasint,omitempty"`
	Locked   bool              `cbor:"7,keyasint,omitempty"`
	Closed   bool              `cbor:"8,keyasint,omitempty"`
	Reason   string            `cbor:"9,keyasint,omitempty"`
	Kicked   []Kicked          `cbor:"10,keyasint,omitempty"`
	Departed []Departed        `cbor:"11,keyasint,omitempty"`
	Poison   []Poison          `cbor:"12,keyasint,omitempty"`
	State    RawState          `cbor:"13,keyasint,omitzero"`
	Marks    *codec.Marks      `cbor:"21,keyasint,omitempty"` // for State; nil in checkpoints of older builds
	Private  bool              `cbor:"18,keyasint,omitempty"`
	Seats    []Seat            `cbor:"19,keyasint,omitempty"`
	Stopped  bool              `cbor:"20,keyasint,omitempty"` // the room stopped cleanly: this is the end of its epoch
	Commands []Receipt         `cbor:"22,keyasint,omitempty"`
	Answers  []Response        `cbor:"26,keyasint,omitempty"`
	Tasks    *task.List        `cbor:"23,keyasint,omitempty"`
	Messages *mail.Saved       `cbor:"49,keyasint,omitempty"`
	Deferred []Deferral        `cbor:"50,keyasint,omitempty"`
	Replies  ReplyShapes       `cbor:"90,keyasint,omitempty"`
	Forwards []Forward         `cbor:"160,keyasint,omitempty"`
	Notices  []uint64          `cbor:"161,keyasint,omitempty"` // the numbers of the messages of rooms.Notify and rooms.Forward

	Alarms       []int `cbor:"60,keyasint,omitempty"` // indexes of Timers
	RemovedAlarm int64 `cbor:"61,keyasint,omitempty"` // due time of an alarm that the previous checkpoint may have

	Seating Seating          `cbor:"130,keyasint,omitzero"`
	Sequel  *spectate.Sequel `cbor:"131,keyasint,omitempty"`

	RunsUntil deadline.Instant `cbor:"132,keyasint,omitempty"` // see package lifetime
	Joins     []byte           `cbor:"137,keyasint,omitempty"` // see member.Roster.Save

	PastUsers []PastUser `cbor:"133,keyasint,omitempty"`

	Seated   uint64 `cbor:"150,keyasint,omitempty"` // see package userseat
	Absences []byte `cbor:"151,keyasint,omitempty"` // see member.Roster.AppendAbsences

	RTTs []RTT `cbor:"80,keyasint,omitempty"`

	Failed   *failed.Saved `cbor:"92,keyasint,omitempty"`
	Writer   *Writer       `cbor:"91,keyasint,omitempty"`
	Remains  *Remains      `cbor:"110,keyasint,omitempty"`
	TaskKeys task.Keys     `cbor:"93,keyasint,omitempty"`

	Presence Presence `cbor:"120,keyasint,omitzero"`

	Newer   *NewerState `cbor:"140,keyasint,omitempty"`
	Aliases string      `cbor:"141,keyasint,omitempty"` // see game.AliasWatch

	transfer.Saved

	// Journaled kinds only.
	Live    *Live          `cbor:"14,keyasint,omitempty"`
	Lineage stream.Lineage `cbor:"15,keyasint,omitempty"`
	Log     []Logged       `cbor:"16,keyasint,omitempty"`
	Now     int64          `cbor:"17,keyasint,omitempty"` // written by package record
	Syncs   SyncHistory    `cbor:"81,keyasint,omitempty"`
	Claims  []Claims       `cbor:"94,keyasint,omitempty"` // of Live.Away

	Spare Spare `cbor:"-"`
}

// Keys of Body.
const (
	MembersKey = 3
	StateKey   = 13
	NowKey     = 17
	MarksKey   = 21

	closedKey, reasonKey, liveKey, stoppedKey, messagesKey, deferredKey = 8, 9, 14, 20, 49, 50
	failedKey, taskKeysKey, remainsKey, newerKey                        = 92, 93, 110, 140
)

// Require makes builds that cannot read the given format reject the checkpoint.
func (s *Body) Require(format int) { s.Format = max(s.Format, format) }

// Decode decodes a body in any of these formats.
func Decode(body []byte) (*Body, error) {
	var s Body
	if err := codec.Decoding.Unmarshal(body, &s); err != nil {
		return nil, err
	}
	if s.Format < BaseFormat || s.Format > LatestFormat {
		return nil, fmt.Errorf("unsupported format %d: this build reads %d to %d", s.Format, BaseFormat, LatestFormat)
	}
	return &s, s.flagAlarms()
}

// flagAlarms sets the alarm flags of a decoded checkpoint's timers.
func (s *Body) flagAlarms() error {
	for _, i := range s.Alarms {
		if i < 0 || i >= len(s.Timers) {
			return fmt.Errorf("alarm %d is not one of the %d timers", i, len(s.Timers))
		}
		s.Timers[i].Alarm = true
	}
	return nil
}

// Spare is the memory that a Body keeps for its largest fields when it is used again.
type Spare struct {
	Messages mail.Saved
	Live     Live
	Joins    []byte
}

// Reset empties s for another room.
func (s *Body) Reset() {
	live := &s.Spare.Live
	clear(live.Claims)
	*live = Live{Connected: live.Connected[:0], Claims: live.Claims[:0]}
	s.Spare.Messages.Reset()
	*s = Body{Rand: s.Rand[:0], Spare: s.Spare}
}

// Newest returns the last limit elements of a list. Another build may have had
// a higher limit.
func Newest[T any](list []T, limit int) []T { return list[max(0, len(list)-limit):] }

// MustEncode encodes a value of a type that always encodes.
func MustEncode(v any) []byte {
	b, err := codec.Encoding.Marshal(v)
	if err != nil {
		panic(err)
	}
	return b
}
