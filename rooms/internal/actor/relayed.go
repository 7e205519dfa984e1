package actor

import (
	"bytes"

	"github.com/limpet-games/limpet/rooms/internal/save/result"
)

// A journal saves each change before anybody sees it. An input that leaves the room as it is, such as a cursor that the
// handler only relays, is no change, and needs no write of its own: its output leaves at once, and its entry waits for the
// write that precedes its ack, which is due within ackEvery. If a crash comes first, its client sends it again.

// relayed is what a room knows about the entries that it has not passed to its host.
type relayed struct {
	others bool   // there is an entry besides inputs, or an input that must not be handled again
	n      int    // the first n entries have changed nothing
	bytes  int    // their size
	fields uint64 // description.fields at the last result
}

func (x *relayed) onlyInputs() bool { return !x.others }

func (x *relayed) taken() { *x = relayed{fields: x.fields} }

// mustStore makes the current event's output wait for the store, even if the event changes nothing.
func (r *Room) mustStore() {
	if s := r.recorder(); s != nil {
		s.relayed.others = true
	}
}

// endWriteIfChanged is like endWrite for entries that are all inputs, unless they have changed nothing.
func (r *Room) endWriteIfChanged(s *recording) error {
	if r.failure != nil || s.relayed.n == len(r.journal.entries) {
		return nil
	}
	b := bodies.Get().(*bytes.Buffer)
	defer release(b)
	room, err := r.describe(b, s)
	if err != nil {
		return err
	}
	same := func(x result.Section) bool { return bytes.Equal(room.Sections[x], s.Section(x)) }
	sameRuntime := room.fields == s.relayed.fields && room.Flags == 0
	if sameRuntime && same(result.State) && same(result.Marks) {
		s.cause, s.stateKnown = Cause{}, true
		return r.journal.skipInputs(&s.relayed)
	}
	r.appendResult(b, s, &room, false)
	return nil
}

// skipInputs adds the remaining entries to those that have changed nothing. The store needs only their numbers.
func (j *journal) skipInputs(x *relayed) error {
	inputs := j.entries[x.n:]
	j.entries, j.buf = j.entries[:x.n], j.buf[:x.bytes]
	for _, input := range inputs { // each is overwritten only after it has been read, by an entry that is no longer
		e, err := DecodeEntry(0, input)
		if err != nil {
			return err
		}
		e.Kind, e.Data = EntrySkip, nil
		j.add(&e)
	}
	x.n, x.bytes = len(j.entries), len(j.buf)
	return nil
}

// Relayed returns the number of inputs that have changed nothing, and wait for the next write.
func (r *Room) Relayed() int {
	if s := r.recorder(); s != nil {
		return s.relayed.n
	}
	return 0
}

// Releases returns the last entry whose output may be sent, once the store has the entries up to the given one.
func (r *Room) Releases(stored uint64) uint64 {
	n := r.Relayed()
	if n == 0 || stored+1 < r.firstUnwritten() {
		return stored
	}
	if !r.recorder().relayed.onlyInputs() { // their ack may be among the output, and the write may be late
		return stored
	}
	return max(stored, r.firstUnwritten()+uint64(n)-1)
}
