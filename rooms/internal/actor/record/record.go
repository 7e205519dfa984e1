// Package record encodes a room for the store: as a checkpoint, as the result of a journal write, or as a delta. It knows no
// part: the room fills a checkpoint.Body, and all three are made of that. The host decides when to save.
package record

import (
	"bytes"
	"math"
	"slices"

	"github.com/limpet-games/limpet/rooms/internal/actor/call"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/ending"
	"github.com/limpet-games/limpet/rooms/internal/actor/env"
	"github.com/limpet-games/limpet/rooms/internal/actor/game"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
	"github.com/limpet-games/limpet/rooms/internal/actor/part"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
)

// Room is what an Encoder needs of its room.
type Room interface {
	// Fill sets all fields of a body except the state, the members and the resume log.
	Fill(*checkpoint.Body)
	// EachPart calls f for the parts that the room uses.
	EachPart(f func(part.Part))
	// Queued returns the room's receipts, and the number of its pending functions of Durable.
	Queued() (receipts []checkpoint.Receipt, callbacks int)
}

// Encoder encodes one instance of a room.
type Encoder struct {
	env     *env.Env
	calls   *call.Caller
	members *member.Roster
	ending  *ending.Ending
	room    Room

	results *recording // nil unless the room writes results
	deltas  *recording // nil unless a delta can follow the last checkpoint
	aliases string     // the latest finding of game.AliasWatch
}

// NewEncoder returns an encoder that records no results yet.
func NewEncoder(e *env.Env, calls *call.Caller, members *member.Roster, end *ending.Ending, room Room) Encoder {
	return Encoder{env: e, calls: calls, members: members, ending: end, room: room}
}

// Mark is the point up to which a checkpoint covers a room's events.
type Mark struct {
	Point  commit.Point
	Inputs []member.InputMark

	version    uint32
	stateBytes int32 // size of the handler's state in the body; 0 if unknown
}

// StateVersion returns the version in which the state was encoded.
func (c Mark) StateVersion() uint32 { return c.version }

// Journal returns the number of the last journal entry that c covers.
func (c Mark) Journal() uint64 { return c.Point.Entry() }

// Mark returns the current point without encoding a checkpoint. The host uses it when the store records a close directly.
func (x *Encoder) Mark() Mark {
	x.room.EachPart(part.Part.MarkCheckpoint)
	return Mark{Point: x.env.Commit.Mark(), Inputs: x.members.Out.MarkInputs()}
}

// Encode returns the body of a checkpoint and the point that it covers. An
// error means that the handler's state cannot be encoded; the room keeps
// running.
func (x *Encoder) Encode() (body []byte, c Mark, err error) {
	c, err = x.EncodeFor(func(b []byte, _ Mark) error {
		body = slices.Clone(b)
		return nil
	})
	return body, c, err
}

// EncodeFor is like Encode, but passes the body to use in a pooled buffer,
// which is valid only during that call. If use fails, EncodeFor returns its
// error and the room stays dirty.
func (x *Encoder) EncodeFor(use func(body []byte, c Mark) error) (c Mark, err error) {
	if x.env.Failure != nil {
		return Mark{}, x.env.Failure
	}
	b := bodies.Get().(*bytes.Buffer)
	defer release(b)
	version, stateBytes := x.writtenVersion(), 0
	x.deltas = nil
	if s := x.recorder(); s != nil && !x.env.Commit.Stopping() {
		version, err = x.appendRecordedBody(b, s)
	} else {
		stateBytes, err = x.appendBody(b, version)
	}
	if err != nil {
		return Mark{}, err
	}
	c = x.Mark()
	c.version, c.stateBytes = version, int32(min(stateBytes, math.MaxInt32))
	if err := use(b.Bytes(), c); err != nil {
		return Mark{}, err
	}
	x.env.Commit.Encoded()
	x.ending.NoteEncoded()
	return c, nil
}

// EncodeCopy returns the body of a checkpoint and its state version, for a copy. Unlike Encode, it does not count as
// saving the room.
func (x *Encoder) EncodeCopy() (body []byte, version uint32, err error) {
	defer func(was bool) { x.env.ReadOnly = was }(x.env.ReadOnly)
	x.env.ReadOnly = true
	var b bytes.Buffer
	version = x.writtenVersion()
	_, err = x.appendBody(&b, version)
	return b.Bytes(), version, err
}

// EncodeDraft is like Encode, with a draft in place of the room's state.
func (x *Encoder) EncodeDraft(d *game.Draft) ([]byte, Mark, error) {
	defer func(own game.Game, results *recording) { x.calls.Game, x.results = own, results }(x.calls.Game, x.results)
	x.calls.Game, x.results = d.Game(), nil // the draft is no result of the room
	return x.Encode()
}

// writtenVersion returns the version in which the state is saved.
func (x *Encoder) writtenVersion() uint32 {
	if x.env.Host.Writes != nil {
		return x.env.Host.Writes()
	}
	return x.env.Kind.StateVersion
}

// NoteAliases takes over the aliases that a host has found before it saved an offline room.
func (x *Encoder) NoteAliases(found string) { x.aliases = found }

// CheckAliases searches the whole state, and returns an error that names its aliases, or else those found earlier.
func (x *Encoder) CheckAliases() error { return x.calls.Game.CheckAliases(x.aliases) }
