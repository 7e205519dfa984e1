// Package commit decides when a room's changes are saved, and when they are
// durable.
//
// A room reports each change to its [Log], with the method that says how the
// change survives a crash:
//
//   - [Log.Changed]: nothing waits for it, so the next periodic checkpoint is
//     soon enough.
//   - [Log.Journaled]: something waits for it, and a replay repeats it.
//   - [Log.Unjournaled]: something waits for it, and a replay does not repeat it.
//   - [Log.BeforeOutput]: only output waits for it, and a replay repeats it.
//
// What waits keeps the returned [Promise], and proceeds once [Log.Durable]
// reports true. The host reads [Log.Dirty] and [Log.Urgent], and reports what
// the store has accepted.
package commit

// Promise identifies a change that will become durable. The zero Promise is
// durable.
type Promise struct {
	checkpoint uint64 // the first that covers the change
	entry      uint64 // the journal entry that covers it, or 0
}

// Point is the point up to which a checkpoint covers a room's changes.
// Checkpoints may be stored out of order, repeatedly or not at all: a later one
// covers everything that an earlier one does.
type Point struct{ checkpoint, entry uint64 }

// Entry returns the number of the last journal entry that p covers.
func (p Point) Entry() uint64 { return p.entry }

// Log tracks the changes of one instance of a room. It is not safe for
// concurrent use.
type Log struct {
	checkpointed bool
	journaling   bool
	stopping     bool // see Stop
	dirty        bool // something may have changed since the last checkpoint
	encoded      bool // this instance has made a checkpoint
	urgent       bool
	unrecorded   bool // something may have changed since the journal's last result
	promised     bool // only the next checkpoint fulfills a promise

	checkpoint, storedCheckpoint uint64 // the latest, and the latest that is stored
	entry, storedEntry           uint64
	output                       uint64 // the last entry that current output depends on
}

// New returns the log of a room whose next journal entry follows lastEntry. If
// checkpointed is false, nothing is ever saved and every promise is durable.
func New(checkpointed bool, lastEntry uint64) Log {
	return Log{checkpointed: checkpointed, entry: lastEntry}
}

// Changed reports a change that nothing waits for.
func (l *Log) Changed() { l.dirty, l.unrecorded = true, true }

// Journaled reports a change of the current event, which a replay repeats. It
// requests a checkpoint only if that event is not in the journal.
func (l *Log) Journaled() Promise {
	if !l.records() {
		return l.Unjournaled()
	}
	l.Changed()
	return l.Current()
}

// Unjournaled reports a change that a replay does not repeat, and requests a
// checkpoint.
func (l *Log) Unjournaled() Promise {
	l.dirty, l.urgent = true, l.checkpointed
	return l.NextCheckpoint()
}

// BeforeOutput is like Journaled, for a change that only output waits for. The
// host holds a journaling room's output until its entries are stored, so the
// promise is then durable at once.
func (l *Log) BeforeOutput() Promise {
	if !l.journaling {
		return l.Unjournaled()
	}
	l.Changed()
	return Promise{}
}

// Barrier returns the promise for everything that the current output depends
// on, and requests a checkpoint unless the journal has it.
func (l *Log) Barrier() Promise {
	if !l.journaling {
		return l.Unjournaled()
	}
	return Promise{l.checkpoint + 1, l.output}
}

// Hurry requests a checkpoint if p needs one, and none that was made covers it.
func (l *Log) Hurry(p Promise) {
	if l.NeedsCheckpoint(p) {
		l.Unjournaled()
	}
}

// NeedsCheckpoint reports whether only a checkpoint that is yet to be made can fulfill p.
func (l *Log) NeedsCheckpoint(p Promise) bool { return p.entry == 0 && p.checkpoint > l.checkpoint }

// Current returns the promise for the changes of the current event, without
// requesting a checkpoint.
func (l *Log) Current() Promise {
	if !l.records() {
		return l.NextCheckpoint()
	}
	return Promise{l.checkpoint + 1, max(l.entry, l.output)} // a tick may wait for an entry that follows it
}

// NextCheckpoint returns a promise that the next checkpoint fulfills, without
// requesting it.
func (l *Log) NextCheckpoint() Promise {
	l.promised = true
	return Promise{checkpoint: l.checkpoint + 1}
}

// NextEntry is like NextCheckpoint, but the next journal entry also fulfills
// the promise.
func (l *Log) NextEntry() Promise { return Promise{l.checkpoint + 1, l.entry + 1} }

// Durable reports whether the change that p identifies is durable.
func (l *Log) Durable(p Promise) bool {
	return !l.checkpointed || l.storedCheckpoint >= p.checkpoint || p.entry > 0 && l.storedEntry >= p.entry
}

// Checkpointed reports whether the room is saved at all.
func (l *Log) Checkpointed() bool { return l.checkpointed }

// Restored tells the log that the room has just been loaded, and so matches
// its checkpoint. A request for a checkpoint stays.
func (l *Log) Restored() { l.dirty = false }

// Modified reports whether a change was reported since the room was loaded or
// encoded.
func (l *Log) Modified() bool { return l.checkpointed && l.dirty }

// Dirty is like Modified, but also true until the first checkpoint, because
// what a room changes when it starts is not reported.
func (l *Log) Dirty() bool { return l.checkpointed && (l.dirty || !l.encoded) }

// Urgent reports whether the room needs a checkpoint now instead of at its
// kind's interval.
func (l *Log) Urgent() bool { return l.urgent }

// Mark returns the point of a new checkpoint.
func (l *Log) Mark() Point {
	l.checkpoint++
	return Point{l.checkpoint, l.entry}
}

// Encoded tells the log that the host has taken a checkpoint of the last Mark.
func (l *Log) Encoded() { l.dirty, l.urgent, l.promised, l.encoded = false, false, false, true }

// Saved tells the log that the checkpoint of p is stored. It returns false if a
// later one already was.
func (l *Log) Saved(p Point) bool {
	if p.checkpoint <= l.storedCheckpoint {
		return false
	}
	l.storedCheckpoint = p.checkpoint
	return true
}
