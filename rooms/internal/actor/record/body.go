package record

import (
	"bytes"
	"cmp"
	"fmt"
	"sync"

	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/deadline"
	"github.com/limpet-games/limpet/rooms/internal/actor/poison"
	"github.com/limpet-games/limpet/rooms/internal/save/codec"
)

// bodies pools the buffers for encoding checkpoints.
var bodies = sync.Pool{New: func() any { return new(bytes.Buffer) }}

// maxBodyBuffer is the capacity above which a buffer is not returned to the
// pool.
const maxBodyBuffer = 16 << 20

func release(b *bytes.Buffer) {
	if b.Cap() <= maxBodyBuffer {
		b.Reset()
		bodies.Put(b)
	}
}

// contents pools the values that a room fills.
var contents = sync.Pool{New: func() any { return new(checkpoint.Body) }}

func releaseBody(s *checkpoint.Body) {
	s.Reset()
	contents.Put(s)
}

// A body is a CBOR map. Its length is in the first byte if it is below 24, and otherwise in the second.
const (
	mapOf       = 0xa0
	maxShortMap = 23
	longMap     = 0xb8
)

// countMore adds n to the length of the map that follows one spare byte in b.
// It drops the spare byte if the new length does not need it.
func countMore(b *bytes.Buffer, n byte) {
	head := b.Bytes()
	switch count := head[1] - mapOf + n; {
	case head[1] == longMap:
		head[2] += n
	case count > maxShortMap:
		head[0], head[1] = longMap, count
		return
	default:
		head[1] += n
	}
	b.Next(1)
}

// appendBody encodes a checkpoint. The state, which is most of it, is appended
// in place after the other fields.
func (x *Encoder) appendBody(b *bytes.Buffer, version uint32) (stateBytes int, err error) {
	_, more, err := x.appendRuntime(b, version, withQueues)
	if err != nil {
		return 0, err
	}
	if x.calls.Game.State == nil {
		countMore(b, more)
		return 0, nil
	}
	b.WriteByte(checkpoint.StateKey)
	stateAt := b.Len()
	marks, err := x.appendGame(b, version)
	if err != nil {
		return 0, err
	}
	stateBytes = b.Len() - stateAt
	b.WriteByte(checkpoint.MarksKey)
	if err := codec.Encoding.MarshalToBuffer(marks, b); err != nil {
		return 0, fmt.Errorf("encode marks of room %s: %w", x.env.Room, err)
	}
	countMore(b, more+2)
	return stateBytes, nil
}

// The last argument of appendRuntime; see result.Queue.
const withQueues, withoutQueues = true, false

// appendRuntime begins a body with all fields but the state and its marks. Those that every input changes, the members
// and the time, follow at the offset counters. The caller must pass their number, more, and that of further fields to
// countMore.
func (x *Encoder) appendRuntime(b *bytes.Buffer, version uint32, queues bool) (counters int, more byte, err error) {
	newer, err := x.encodeNewer(version)
	if err != nil {
		return 0, 0, fmt.Errorf("encode state of room %s: %w", x.env.Room, err)
	}
	s := contents.Get().(*checkpoint.Body)
	defer releaseBody(s)
	x.room.Fill(s)
	x.aliases = cmp.Or(x.env.Host.Aliases.Search(x.env.Clock.Now, &x.calls.Game, x.env.Log), x.aliases)
	s.Newer, s.Aliases = newer, x.aliases
	journaled := x.env.Kind.Durability.Journaled()
	if !queues {
		s.Commands = nil
	} else if journaled {
		s.Log = x.members.Out.SavedLog(x.members.Out.LogLen())
	}
	b.WriteByte(0) // spare
	if err := codec.Encoding.MarshalToBuffer(s.Sparse(), b); err != nil {
		return 0, 0, fmt.Errorf("encode room %s: %w", x.env.Room, err)
	}
	counters = b.Len()
	b.WriteByte(checkpoint.MembersKey)
	b.Write(x.members.AppendMembers(b.AvailableBuffer()))
	if !journaled {
		return counters, 1, nil
	}
	b.WriteByte(checkpoint.NowKey)
	b.Write(codec.AppendUint(b.AvailableBuffer(), uint64(deadline.InstantOf(x.env.Clock.Now))))
	return counters, 2, nil
}

// appendGame is like appendState, but also returns the room's failure.
func (x *Encoder) appendGame(b *bytes.Buffer, version uint32) (codec.Marks, error) {
	marks, err := x.appendState(b, version)
	if err != nil {
		return marks, fmt.Errorf("encode state of room %s: %w", x.env.Room, err)
	}
	return marks, x.env.Failure
}

// appendState encodes the state in the given version. It counts as a call of the handler, with the same timeout.
func (x *Encoder) appendState(b *bytes.Buffer, version uint32) (codec.Marks, error) {
	x.calls.Enter(poison.ID{})
	defer x.calls.Guard()
	return x.calls.Game.Append(b, version)
}

// encodeNewer returns Body.Newer for a state that is saved in the given version. It counts as a call of the handler.
func (x *Encoder) encodeNewer(version uint32) (*checkpoint.NewerState, error) {
	if version == x.env.Kind.StateVersion || x.calls.Game.State == nil {
		return nil, nil
	}
	defer func(was bool) { x.env.ReadOnly = was }(x.env.ReadOnly)
	x.env.ReadOnly = true
	x.calls.Enter(poison.ID{})
	defer x.calls.Guard()
	return x.calls.Game.EncodeNewer(version)
}
