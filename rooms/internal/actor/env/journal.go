package env

import "github.com/limpet-games/limpet/rooms/internal/actor/journal"

// Record advances the room's time and appends an event to the journal, before the event is handled. All further output
// waits for the entry. In a room that is not recording, it only advances the time.
func (e *Env) Record(entry journal.Entry) {
	e.Clock.CatchUp()
	if e.Recording() {
		e.Commit.DependOn(e.Append(&entry))
	}
}

// Write is like Record, but does not advance the room's time.
func (e *Env) Write(entry journal.Entry) {
	if e.Recording() {
		e.Commit.DependOn(e.Append(&entry))
	}
}

// Note is like Write, for an entry on which no output depends.
func (e *Env) Note(entry journal.Entry) {
	if e.Recording() {
		e.Append(&entry)
	}
}

// Recording reports whether events get journal entries.
func (e *Env) Recording() bool { return e.Commit.Journaling() && !e.Replaying }

// Append is like Note, in a room that is Recording. It returns the entry's number.
func (e *Env) Append(entry *journal.Entry) uint64 {
	entry.Number, entry.Now, entry.Tick, entry.Seq = e.Commit.Append(), e.Clock.Now, e.Ticks.Count, e.Seq
	if entry.Kind != journal.Result {
		e.Trace(entry)
	}
	if entry.Kind != journal.Input || entry.Flag {
		e.Journal.MustStore()
	}
	e.Journal.Add(entry)
	return entry.Number
}

// Trace passes an entry to the journal's trace before it takes effect.
func (e *Env) Trace(entry *journal.Entry) {
	if e.Journal != nil && e.Journal.Trace != nil {
		e.Journal.Trace(*entry)
	}
}

// MustStore makes the current event's output wait for the store, even if the event changes nothing.
func (e *Env) MustStore() {
	if e.Recording() {
		e.Journal.MustStore()
	}
}

// GatesOutput reports whether the host holds all output until the changes before it are durable, whatever happens.
func (e *Env) GatesOutput() bool { return e.Commit.Journaling() && !e.Kind.Durability.Degrades() }
