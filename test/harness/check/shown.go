package check

// shown holds the states that a client was shown against each other, and against what it was told: a state is never a
// mixture of two, none is older than the one before unless the room was restored, and no message comes before the state
// that it was sent behind.
func (c *checker) shown(r *room, rec *record) {
	var epoch, version, place uint64
	var shares, undone bool
	early := "" // a message that came too early, unless the membership ends: that brings all that was kept back
	report := func(format string, args ...any) { c.report("state", r.Name, rec.Client, format, args...) }
	for _, e := range rec.Events {
		switch e.Kind {
		case Joined, Resumed, Attached:
			if e.Epoch != epoch {
				epoch, version = e.Epoch, 0
			}
		case Rewound:
			undone, place = true, 0
		case Left:
			early = ""
		case Message:
			if shares && e.Place > place && early == "" {
				early = e.Payload
			}
		case Shown:
			if early != "" {
				report("message %q of epoch %d arrived before its state", early, epoch)
				early = ""
			}
			if e.Version == 0 {
				shares, place = false, 0
				continue
			}
			for _, part := range e.Parts {
				if part != e.Place {
					report("version %d of epoch %d mixes two states: input %d was the last, and %v", e.Version, epoch, e.Place, e.Parts)
					break
				}
			}
			if e.Epoch != epoch || e.Version <= version {
				report("version %d of epoch %d arrived after %d of %d", e.Version, e.Epoch, version, epoch)
			}
			if e.Place < place && !undone {
				report("the state went from input %d back to %d in epoch %d", place, e.Place, epoch)
			}
			if other, seen := r.states[position{e.Epoch, e.Version}]; seen && other != e.Place {
				report("version %d of epoch %d is at input %d here and at %d elsewhere", e.Version, e.Epoch, e.Place, other)
			}
			r.states[position{e.Epoch, e.Version}] = e.Place
			shares, undone, place, version = true, false, e.Place, e.Version
		}
	}
	if early != "" {
		report("message %q of epoch %d arrived before its state", early, epoch)
	}
}
