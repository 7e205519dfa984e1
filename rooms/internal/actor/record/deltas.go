package record

import (
	"bytes"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/actor/journal"
	"github.com/limpet-games/limpet/rooms/internal/save/result"
)

// This file saves a room's changes in place of a whole checkpoint. Both kinds of durability store them as results in the
// room's journal. A journaled room does that anyway. For another room, such a result is called a delta.
//
// Invariants:
//
//  1. Deltas directly follow a checkpoint of the same instance and state version, before any other entries.
//  2. That checkpoint takes an entry number of its own. So a store that has lost it rejects its deltas for the gap, and
//     never adds them to an earlier checkpoint.

// Delta is the change of a room since its previous checkpoint or delta.
type Delta struct {
	Entries   [][]byte // the last has the number Mark.Journal()
	Mark      Mark
	RoomBytes int // about the size of the body that it leads to
}

// StartDeltas lets deltas follow the checkpoint that EncodeFor is passing to its caller. It returns the mark with which
// that must be stored.
func (x *Encoder) StartDeltas(body []byte, c Mark) (Mark, error) {
	recorder, err := result.Resume(body, c.version, int(c.stateBytes))
	if err != nil {
		return c, fmt.Errorf("read checkpoint of room %s: %w", x.env.Room, err)
	}
	x.deltas, c.Point = &recording{Recorder: recorder, queued: x.env.Queued}, x.env.Commit.Number(c.Point)
	return c, nil
}

// HasDeltas reports whether a delta can follow the room's last checkpoint.
func (x *Encoder) HasDeltas() bool { return x.deltas != nil }

// EncodeDelta is like Encode, for a room that HasDeltas. at is the time of the delta. If it would exceed limit bytes, it has
// no entries, and the next save must be a checkpoint.
func (x *Encoder) EncodeDelta(at time.Time, limit int) (d Delta, err error) {
	s := x.deltas
	x.deltas = nil
	if x.env.Failure != nil {
		return d, x.env.Failure
	}
	b := bodies.Get().(*bytes.Buffer)
	defer release(b)
	room, err := x.describe(b, s)
	if err != nil {
		return d, err
	}
	room.Flags = result.Delta // a checkpoint lacks pending callbacks too
	room.Worth = max(limit, 1)
	encoded, _ := s.Append(b.AvailableBuffer(), &room.Room)
	if len(encoded) > limit {
		return d, nil
	}
	for piece, more := range journal.Pieces(encoded) {
		e := journal.Entry{Kind: journal.Result, Number: x.env.Commit.Append(), Now: at, Data: piece, Flag: more}
		d.Entries = append(d.Entries, e.Append(nil))
	}
	x.deltas, d.Mark, d.RoomBytes = s, x.markChanges(room.Version), s.Bytes()
	return d, nil
}

// EncodeResult is like Encode, for a room that RecordsResults. It brings the journal up to date, and the room is saved once
// the entries up to the mark are stored. If force is set, there is a new entry even if nothing has changed.
func (x *Encoder) EncodeResult(force bool) (Mark, error) {
	if x.env.Failure != nil {
		return Mark{}, x.env.Failure
	}
	s := x.recorder()
	if err := x.recordResult(s, force); err != nil {
		return Mark{}, err
	}
	return x.markChanges(s.Version()), nil
}

// RecordsResults reports whether the room's journal can stand for a checkpoint.
func (x *Encoder) RecordsResults() bool { return x.recorder() != nil && !x.env.Commit.Stopping() }

// markChanges returns the mark of a save that has only the room's changes.
func (x *Encoder) markChanges(version uint32) Mark {
	c := x.Mark()
	c.version = version
	x.env.Commit.Encoded()
	return c
}
