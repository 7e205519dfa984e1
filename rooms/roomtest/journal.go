package roomtest

// A host's journal has the room's state after each event. Encoding it that often would make tests of large rooms slow, so a
// journaled room is saved only before it may be lost, which leads to the same state.

// storeEntries confirms the room's new journal entries.
func (rt *Room) storeEntries() {
	rt.t.Helper()
	for {
		w, err := rt.actor.Encoder().TakeWrite(true)
		if err != nil {
			rt.t.Fatalf("%v", err)
		}
		if len(w.Entries) == 0 {
			return
		}
		rt.actor.Appended(rt.w.now, rt.actor.Commit().LastEntry())
		rt.check()
	}
}

// saveJournal saves a journaled room that is about to be lost.
func (rt *Room) saveJournal() {
	rt.t.Helper()
	if rt.actor.Commit().Journaling() && !rt.unloaded && !rt.down {
		rt.save()
	}
}
