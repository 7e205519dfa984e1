package meter

import (
	"sync"
	"time"
)

// window is what is known about an input, as ages since it was sent: an output made at the age missed or before does
// not reflect it, and one made at the age applied or later does.
type window struct{ missed, applied time.Duration }

// precedents holds the windows of the latest inputs of all bots. Inputs are sent at any phase of their room's flushes,
// so an age that lies inside one window lies outside others. It is safe for concurrent use.
type precedents struct {
	mu      sync.Mutex
	windows [256]window // a ring
	added   int
}

func (p *precedents) add(w window) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.windows[p.added%len(p.windows)] = w
	p.added++
}

// verdict says whether an output reflects an input.
type verdict int

const (
	unknown verdict = iota
	reflects
	tooEarly
)

// quorum is the number of precedents that must agree on reflects. One suffices for tooEarly, so that varying delays
// raise the result rather than lower it.
const quorum = 2

// judge decides about an output whose age lies inside an input's window w, by the latest inputs for which that age is
// not in doubt. It ignores those whose windows do not overlap w, since they have met other delays.
func (p *precedents) judge(w window, age time.Duration) verdict {
	p.mu.Lock()
	defer p.mu.Unlock()
	v, agreed := unknown, 0
	oldest := max(0, p.added-len(p.windows))
	for i := p.added - 1; i >= oldest && agreed < quorum; i-- {
		switch other := p.windows[i%len(p.windows)]; {
		case other.applied <= w.missed || other.missed >= w.applied:
		case other.applied <= age+resolution:
			v, agreed = reflects, agreed+1
		case other.missed > age+resolution:
			return tooEarly
		}
	}
	return v
}
