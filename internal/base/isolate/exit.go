package isolate

// Culprit identifies a room whose code crashed its process. Input is the input that it was handling, if known.
type Culprit struct {
	Room  string
	Input *Input
}

// Exit describes a child's unexpected exit, or a requested shutdown that failed.
type Exit struct {
	Node     string // NAME#BOOT; "" if it exited before it had an ID
	Why      string // metric label: start, crash, silence, memory, overrun, killed or ended
	Detail   string
	Culprits []Culprit
}

// cause classifies the exit for the restart policy.
func (d Exit) cause() cause {
	switch {
	case len(d.Culprits) > 0:
		return blamed
	case d.Why == "ended" || d.Why == "start":
		return unknown
	}
	return blameless
}

// blame returns the rooms at fault. After a crash, that is the room that ran on the crashing goroutine or started it.
// Otherwise it is every room that was in the same call at the supervisor's last two samples.
func blame(places []slotState, c crash, crashed bool, lasting map[int]uint64) (culprits []Culprit) {
	for _, p := range places {
		switch {
		case !crashed && p.call != 0 && lasting[p.at] == p.call,
			crashed && p.goroutine == c.goroutine && p.call != 0:
			g := Culprit{Room: p.room}
			if p.blamed {
				g.Input = p.input
			}
			culprits = append(culprits, g)
		case crashed && p.goroutine == c.creator && c.creator != 0:
			// The input that started the goroutine is not recorded. The room's last input is the most likely one and
			// the cheapest to skip: it is skipped only if it is not durable yet.
			culprits = append(culprits, Culprit{Room: p.room, Input: p.input})
		}
	}
	return culprits
}
