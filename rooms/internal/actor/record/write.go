package record

import (
	"bytes"

	"github.com/limpet-games/limpet/rooms/internal/actor/call"
	"github.com/limpet-games/limpet/rooms/internal/actor/part"
	"github.com/limpet-games/limpet/rooms/internal/save/result"
)

// Write is a room's new journal entries. The store must take all of them or none.
type Write struct {
	First   uint64 // the number of the first entry
	Entries [][]byte
	Cause   call.Cause
}

// TakeWrite returns the entries recorded since the last write, which the caller then owns. Unless all is set, it returns
// none if they have changed nothing; see journal.Writer. If their result cannot be encoded, the Write has only its Cause.
func (x *Encoder) TakeWrite(all bool) (w Write, err error) {
	x.room.EachPart(part.Part.MarkJournal)
	j, s := x.env.Journal, x.recorder()
	if j == nil {
		return Write{First: x.env.Commit.LastEntry() + 1}, nil
	}
	if form := x.calls.Game.Form; form != nil { // a checkpoint searches for changes itself
		form.Now = x.calls.Game.Moment
		defer func() { form.Now = 0 }()
	}
	if s != nil {
		w.Cause = s.cause
	}
	if s != nil && !all && j.MayRelay() {
		err = x.endWriteIfChanged(s)
	} else {
		err = x.endWrite()
	}
	if err != nil || s != nil && !all && j.MayRelay() {
		return w, err
	}
	w.First = x.firstUnwritten()
	w.Entries = j.Take()
	if s != nil {
		s.cause = call.Cause{}
	}
	return w, nil
}

func (x *Encoder) firstUnwritten() uint64 {
	return x.env.Commit.LastEntry() + 1 - uint64(x.env.Journal.Len())
}

// endWriteIfChanged is like endWrite for entries that are all inputs, unless they have changed nothing.
func (x *Encoder) endWriteIfChanged(s *recording) error {
	if x.env.Failure != nil || x.env.Journal.Relayed() == x.env.Journal.Len() {
		return nil
	}
	b := bodies.Get().(*bytes.Buffer)
	defer release(b)
	room, err := x.describe(b, s)
	if err != nil {
		return err
	}
	same := func(i result.Section) bool { return bytes.Equal(room.Sections[i], s.Section(i)) }
	sameRuntime := room.fields == s.fields && room.Flags == 0
	if sameRuntime && same(result.State) && same(result.Marks) {
		s.cause, s.stateKnown, s.knownAt = call.Cause{}, true, x.calls.Game.Moment
		return x.env.Journal.Relay()
	}
	x.appendResult(b, s, &room, false)
	return nil
}

// Relayed returns the number of inputs that have changed nothing, and wait for the next write.
func (x *Encoder) Relayed() int {
	if x.recorder() != nil {
		return x.env.Journal.Relayed()
	}
	return 0
}

// Releases returns the last entry whose output may be sent, once the store has the entries up to the given one.
func (x *Encoder) Releases(stored uint64) uint64 {
	n := x.Relayed()
	if n == 0 || stored+1 < x.firstUnwritten() {
		return stored
	}
	if !x.env.Journal.MayRelay() { // their ack may be among the output, and the write may be late
		return stored
	}
	return max(stored, x.firstUnwritten()+uint64(n)-1)
}
