package commit

// Journaling reports whether events are being recorded or replayed.
func (l *Log) Journaling() bool { return l.journaling }

// SetJournaling sets whether a room that is starting keeps a journal.
func (l *Log) SetJournaling(on bool) { l.journaling = on }

// records reports whether the current event is in the journal.
func (l *Log) records() bool { return l.journaling && !l.stopping }

// Stop tells the log that the handler's Stop is about to be called. The journal
// lacks that call, so only a checkpoint makes later changes durable.
func (l *Log) Stop() { l.stopping = true }

// Stopping reports whether Stop was called.
func (l *Log) Stopping() bool { return l.stopping }

// Append returns the number of a new journal entry.
func (l *Log) Append() uint64 {
	l.entry++
	return l.entry
}

// Number gives the checkpoint of p an entry number of its own, which no entry has, and returns its new point.
func (l *Log) Number(p Point) Point { return Point{p.checkpoint, l.Append()} }

// LastEntry returns the number of the last journal entry.
func (l *Log) LastEntry() uint64 { return l.entry }

// Appended tells the log that the entries up to n are stored.
func (l *Log) Appended(n uint64) { l.storedEntry = max(l.storedEntry, n) }

// Recorded tells the log that the journal has a result with all changes so far.
func (l *Log) Recorded() { l.unrecorded = false }

// InJournal reports whether the journal's results make another checkpoint unnecessary.
func (l *Log) InJournal() bool { return l.encoded && !l.unrecorded && !l.promised }

// DependOn makes further output wait for an entry.
func (l *Log) DependOn(entry uint64) { l.output = max(l.output, entry) }

// Depends returns the entry that must be stored before the room's next output
// may be sent, or 0.
func (l *Log) Depends() uint64 {
	if !l.journaling {
		return 0
	}
	return l.output
}

// Degrade stops journaling, and requests the checkpoint that replaces the
// journal.
func (l *Log) Degrade() Promise {
	l.journaling = false
	l.entry++ // so that the checkpoint supersedes any entry in flight
	return l.Unjournaled()
}

// Rejournal resumes journaling after Degrade. Output waits for the next
// checkpoint, from which the journal continues.
func (l *Log) Rejournal() { l.journaling, l.output = true, l.entry }
