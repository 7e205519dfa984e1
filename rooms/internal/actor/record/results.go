package record

import (
	"bytes"

	"github.com/cespare/xxhash/v2"

	"github.com/limpet-games/limpet/internal/base/state/mirror"
	"github.com/limpet-games/limpet/rooms/internal/actor/call"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/journal"
	"github.com/limpet-games/limpet/rooms/internal/save/codec"
	"github.com/limpet-games/limpet/rooms/internal/save/result"
)

// This file records a journaled room's results. journal.Stored.Fold restores a room from them.
//
// Invariant: each Write ends with a result, unless Stop has been called. The store takes all of its entries or none. So
// whatever waits for one of them also waits for its result.

// recording is the state of a room that records results.
type recording struct {
	result.Recorder
	covered uint64     // the last entry that has a result, or needs none
	fields  uint64     // description.fields at the last result
	queued  [2]uint32  // Env.Queued, as far as the Recorder knows it
	cause   call.Cause // of the next Write

	// The last result has the state as long as the handler's moment is knownAt.
	stateKnown bool
	knownAt    mirror.Moment
}

// recorder returns the room's results if it is recording them now, or nil.
func (x *Encoder) recorder() *recording {
	if !x.env.Recording() {
		return nil
	}
	return x.results
}

// OpenResults lets a journaled room that was just loaded record results. They follow the checkpoint that it was loaded from,
// unless that is nil because a recovery would not reach it.
func (x *Encoder) OpenResults(from *journal.Stored) (err error) {
	x.results = &recording{covered: x.env.Commit.LastEntry(), queued: x.env.Queued}
	x.calls.FirstCause = &x.results.cause
	if from != nil {
		x.results.Recorder, err = result.Resume(from.Body, from.Version, 0)
	}
	return err
}

// Degrade drops the entries and results of a room that is about to stop journaling.
func (x *Encoder) Degrade() {
	if s := x.recorder(); s != nil {
		*s = recording{queued: x.env.Queued}
	}
	x.env.Journal.Take()
}

// Scanned passes the changed rows that an update of the shared state has found on to the next result.
func (x *Encoder) Scanned(m *mirror.Mirror, changes []mirror.Change) {
	if g := &x.calls.Game; g.Form != nil && x.recorder() != nil {
		g.Form.Hear(m, changes, g.Moment)
	}
}

func (x *Encoder) receipts() []checkpoint.Receipt {
	receipts, _ := x.room.Queued()
	return receipts
}

// endWrite adds the result to the entries that are about to be stored.
func (x *Encoder) endWrite() error {
	s := x.recorder()
	if s == nil || x.env.Failure != nil || x.env.Commit.Stopping() || s.covered == x.env.Commit.LastEntry() {
		return nil
	}
	return x.recordResult(s, false)
}

// EndResults records the last result, before Stop. The host may not have taken the entries of a closed room yet.
func (x *Encoder) EndResults() {
	if x.env.Closed() {
		_ = x.endWrite() // the checkpoint of the close fails too, which the host reports
	}
}

// recordResult appends a result to the journal. Unless force is set, it does so only if entries lack one or the room has changed.
func (x *Encoder) recordResult(s *recording, force bool) error {
	b := bodies.Get().(*bytes.Buffer)
	defer release(b)
	room, err := x.describe(b, s)
	if err == nil {
		x.appendResult(b, s, &room, force)
	}
	return err
}

// appendResult is the second half of recordResult. It uses the free space of b.
func (x *Encoder) appendResult(b *bytes.Buffer, s *recording, room *description, force bool) {
	encoded, changed := s.Append(b.AvailableBuffer(), &room.Room)
	if force || changed || s.covered < x.env.Commit.LastEntry() {
		for piece, more := range journal.Pieces(encoded) {
			x.env.Append(&journal.Entry{Kind: journal.Result, Data: piece, Flag: more})
		}
	}
	s.covered, s.fields = x.env.Commit.LastEntry(), room.fields
	s.stateKnown, s.knownAt = true, x.calls.Game.Moment
	x.env.Commit.Recorded()
}

// ResultIsCurrent reports whether the last result has all changes that were reported to the room's commit.Log.
func (x *Encoder) ResultIsCurrent() bool {
	return x.RecordsResults() && x.results.covered == x.env.Commit.LastEntry() && x.env.Commit.InJournal()
}

// catchUp tells the Recorder of the items that the room's queues have gained.
func (s *recording) catchUp(queued [2]uint32) {
	for q, n := range queued {
		for ; s.queued[q] != n; s.queued[q]++ {
			s.Added(result.Queue(q))
		}
	}
}

// description is a room that is encoded for a result.
type description struct {
	result.Room
	fields uint64 // a hash of the runtime section, without its counters; see appendRuntime
}

// describe encodes the room for a result, into b.
func (x *Encoder) describe(b *bytes.Buffer, s *recording) (room description, err error) {
	room.Version = x.writtenVersion()
	if _, callbacks := x.room.Queued(); callbacks > 0 {
		room.Flags |= result.Callbacks
	}
	if x.env.Closed() && !x.ending.Encoded() { // Stop precedes the first checkpoint of a close
		room.Flags |= result.Closing
	}
	counters, more, err := x.appendRuntime(b, room.Version, withoutQueues)
	if err != nil {
		return room, err
	}
	room.fields = xxhash.Sum64(b.Bytes()[:counters])
	countMore(b, more)
	stateAt, marksAt := b.Len(), b.Len()
	unchanged := s.stateKnown && s.knownAt == x.calls.Game.Moment && s.Version() == room.Version
	if x.calls.Game.State != nil && !unchanged {
		if marksAt, err = x.appendStateForResult(b, room.Version); err != nil {
			return room, err
		}
	}
	end := b.Len()
	s.catchUp(x.env.Queued)
	messages, receipts := x.members.Out.LogLen(), len(x.receipts())
	if !x.env.Kind.Durability.Journaled() { // its checkpoints have no resume log
		messages = 0
	}
	room.Lengths[result.Log], room.Lengths[result.Receipts] = messages, receipts
	room.Tails[result.Log], room.Tails[result.Receipts], err =
		x.appendQueues(b, s.Lacks(result.Log, messages), s.Lacks(result.Receipts, receipts))
	all := b.Bytes()
	room.Sections = [...][]byte{result.Runtime: all[:stateAt], result.State: all[stateAt:marksAt], result.Marks: all[marksAt:end]}
	if unchanged {
		room.Sections[result.State], room.Sections[result.Marks] = s.Section(result.State), s.Section(result.Marks)
	}
	return room, err
}

// appendStateForResult appends the state and its marks, and returns where the latter begin. That is no change of the room.
func (x *Encoder) appendStateForResult(b *bytes.Buffer, version uint32) (marksAt int, err error) {
	defer func(was bool) { x.env.ReadOnly = was }(x.env.ReadOnly)
	x.env.ReadOnly = true
	marks, err := x.appendGame(b, version)
	if err != nil {
		return 0, err
	}
	marksAt = b.Len()
	return marksAt, codec.Encoding.MarshalToBuffer(marks, b)
}

// appendQueues appends the last messages of the resume log and the last receipts, and returns the two arrays.
func (x *Encoder) appendQueues(b *bytes.Buffer, messages, receipts int) (log, commands []byte, err error) {
	logAt := b.Len()
	if messages > 0 {
		err = codec.Encoding.MarshalToBuffer(x.members.Out.SavedLog(messages), b)
	}
	commandsAt := b.Len()
	if receipts > 0 && err == nil {
		err = codec.Encoding.MarshalToBuffer(checkpoint.Newest(x.receipts(), receipts), b)
	}
	return b.Bytes()[logAt:commandsAt], b.Bytes()[commandsAt:], err
}

// appendRecordedBody is like appendBody, but records a result and makes the checkpoint of that; see package result. The
// store needs that entry only if more follow before it has the checkpoint.
func (x *Encoder) appendRecordedBody(b *bytes.Buffer, s *recording) (version uint32, err error) {
	s.stateKnown = false // a marshaler may read anything
	if err := x.recordResult(s, false); err != nil {
		return 0, err
	}
	queues := bodies.Get().(*bytes.Buffer)
	defer release(queues)
	log, commands, err := x.appendQueues(queues, x.members.Out.LogLen(), len(x.receipts()))
	if err != nil {
		return 0, err
	}
	body, err := s.AppendBody(b.AvailableBuffer(), log, commands)
	b.Write(body)
	return s.Version(), err
}
