package commit

import "testing"

// save makes a checkpoint and stores it.
func save(l *Log) {
	p := l.Mark()
	l.Encoded()
	l.Saved(p)
}

// journaling returns the log of a saved room in the event of a new entry.
func journaling() *Log {
	l := new(New(true, 10))
	l.SetJournaling(true)
	save(l)
	l.DependOn(l.Append())
	return l
}

func TestWhatMakesAChangeDurable(t *testing.T) {
	const (
		nothing    = "nothing"
		entry      = "the journal"
		checkpoint = "an urgent checkpoint"
	)
	rooms := []func() *Log{
		func() *Log { return new(New(false, 0)) },
		func() *Log { l := new(New(true, 0)); save(l); return l },
		journaling,
		func() *Log { l := journaling(); l.Degrade(); save(l); return l },
		func() *Log { l := journaling(); l.Stop(); return l },
	}
	for name, c := range map[string]struct {
		report func(*Log) Promise
		want   [5]string // without durability, checkpointed, journaling, degraded, in Stop
	}{
		"Journaled":    {(*Log).Journaled, [...]string{nothing, checkpoint, entry, checkpoint, checkpoint}},
		"Unjournaled":  {(*Log).Unjournaled, [...]string{nothing, checkpoint, checkpoint, checkpoint, checkpoint}},
		"BeforeOutput": {(*Log).BeforeOutput, [...]string{nothing, checkpoint, nothing, checkpoint, nothing}},
		"Barrier":      {(*Log).Barrier, [...]string{nothing, checkpoint, entry, checkpoint, entry}},
	} {
		for i, open := range rooms {
			l := open()
			p, got := c.report(l), nothing
			if !l.Durable(p) {
				got = entry
				if l.Appended(l.LastEntry()); !l.Durable(p) {
					got = checkpoint
				}
			}
			if got != c.want[i] || l.Urgent() != (got == checkpoint) {
				t.Errorf("%s in room %d waits for %s, urgent: %t; want %s", name, i, got, l.Urgent(), c.want[i])
			}
			if save(l); !l.Durable(p) || l.Dirty() || l.Urgent() {
				t.Errorf("%s in room %d after a checkpoint: %+v", name, i, *l)
			}
		}
	}
}

func TestCheckpointInFlightCoversNoLaterChange(t *testing.T) {
	l := new(New(true, 0))
	first, early := l.Journaled(), l.Mark()
	l.Encoded()
	if l.Hurry(first); l.Urgent() {
		t.Error("a change that is being saved requests another checkpoint")
	}
	second := l.NextCheckpoint()
	if l.Hurry(second); !l.Urgent() {
		t.Error("a change that no checkpoint covers requests none")
	}
	if l.Saved(early); !l.Durable(first) || l.Durable(second) {
		t.Errorf("durable: %t and %t, want only the first", l.Durable(first), l.Durable(second))
	}
	if save(l); l.Saved(early) || !l.Durable(second) {
		t.Error("a late confirmation has undone a later checkpoint")
	}
}

func TestRestoredRoomIsDirtyButNotModified(t *testing.T) {
	l := new(New(true, 0))
	l.Unjournaled()
	if l.Restored(); l.Modified() || !l.Dirty() || !l.Urgent() {
		t.Errorf("modified %t, dirty %t, urgent %t", l.Modified(), l.Dirty(), l.Urgent())
	}
}

func TestOutputAfterDegradationWaitsForTheCheckpoint(t *testing.T) {
	l := journaling()
	inFlight := l.LastEntry()
	if l.Degrade(); l.Depends() != 0 {
		t.Errorf("a degraded room's output waits for entry %d", l.Depends())
	}
	if l.Rejournal(); l.Depends() <= inFlight || l.Mark().Entry() != l.Depends() {
		t.Errorf("output waits for entry %d, and %d was in flight", l.Depends(), inFlight)
	}
}
