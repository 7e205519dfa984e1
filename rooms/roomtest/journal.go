package roomtest

import "github.com/limpet-games/limpet/rooms/internal/actor"

// journal holds the entries that a journaled room has recorded since its last
// checkpoint. Entries are stored immediately.
type journal struct {
	base    uint64
	entries [][]byte
	seen    map[moment]uint64 // digests of the room before each event, or notTaken

	skipped   int    // events since the last digest
	last      uint64 // digest before the last event
	ended     uint64 // digest at the time of the crash
	untraced  bool   // until the next checkpoint, which must precede any crash
	replaying bool
	atEnd     bool   // the replay has reached the crash
	before    string // the last event that replayed identically
	differs   string // the first event that did not
}

// notTaken stands for a digest that was skipped because the state is large; see Room.stride.
const notTaken = 0

// moment identifies the point just before an entry or, if entry is 0, a tick.
type moment struct{ entry, tick uint64 }

// storeEntries stores the room's new journal entries.
func (rt *Room) storeEntries() {
	rt.t.Helper()
	for {
		first, entries := rt.actor.Entries()
		if len(entries) == 0 {
			return
		}
		for i, e := range entries {
			if first+uint64(i) > rt.journal.base { // otherwise a checkpoint covers it
				rt.journal.entries = append(rt.journal.entries, e)
			}
		}
		rt.actor.Appended(rt.w.now, rt.actor.Recorded())
		rt.check()
	}
}

// noteCrash records the room's digest at the time of a crash.
func (rt *Room) noteCrash() {
	rt.t.Helper()
	sum, err := rt.actor.Digest()
	if err != nil {
		rt.t.Fatalf("encode state: %v", err)
	}
	rt.journal.ended = sum
}

// trace compares a replayed room with the original before each event. At the
// first event that the original never reached (a reserved tick or the new
// epoch), it compares with the digest at the crash.
func (rt *Room) trace(e actor.Entry, r *actor.Room) {
	j := &rt.journal
	if j.untraced {
		return
	}
	digest := func() uint64 {
		sum, err := r.Digest()
		if err != nil {
			rt.t.Fatalf("encode state: %v", err)
		}
		return sum
	}
	at := moment{entry: e.Number}
	if e.Kind == actor.EntryTick {
		at = moment{tick: e.Tick + 1}
	}
	if !j.replaying {
		j.seen[at] = notTaken
		j.skipped++
		if j.skipped >= rt.stride() || rt.stall.next > 0 { // a call that times out goes back to j.last
			j.skipped, j.last = 0, digest()
			j.seen[at] = j.last
		}
		return
	}
	was, known := j.seen[at]
	if known && was == notTaken {
		j.before = e.String() + ", or shortly before"
		return
	}
	sum := digest()
	if !known {
		j.seen[at] = sum
		was, known, j.atEnd = j.ended, !j.atEnd, true
	}
	if known && was != sum && j.differs == "" {
		j.differs = j.before
	}
	j.before = e.String()
}

// checkReplay fails the test if a replay diverged.
func (rt *Room) checkReplay() {
	rt.t.Helper()
	rt.journal.replaying = false
	why := rt.journal.differs
	if why == "" {
		why = rt.actor.Diverged()
	}
	if why != "" {
		rt.t.Fatalf("the kind is not deterministic: the replay first diverged at %s", why)
	}
}
