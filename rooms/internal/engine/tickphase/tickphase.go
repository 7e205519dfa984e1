// Package tickphase chooses when within its interval a room ticks.
//
// A wake-up of the host, a write to a link and a wake-up of the gateway together cost more than the tick of a small
// room, and rooms that tick at the same time share them. But they also wait for each other. So a [Planner] gathers
// rooms only as long as all their work takes about a millisecond. Otherwise a room keeps its home, the random phase
// with which it started, so a busy host works evenly.
package tickphase

import (
	"sync"
	"time"
)

const (
	// width is the approximate distance between two phases.
	width = 2500 * time.Microsecond
	// Budget is the work per tick up to which rooms are gathered.
	Budget = 1200 * time.Microsecond
	// Limit is the work above which they separate again. It is higher than Budget, because costs vary.
	Limit = Budget * 3 / 2
)

// Planner assigns the phases of a host's rooms. The zero value is ready to use. It is safe for concurrent use.
type Planner struct {
	mu    sync.Mutex
	rings map[time.Duration]*ring // by tick interval; guarded by mu, as are all rings and seats
}

// ring holds the phases of one tick interval.
type ring struct {
	every  time.Duration
	origin time.Time // of phase 0
	loads  []time.Duration
	seats  int
}

// Seat is a room's place in a Planner. The zero value has none.
type Seat struct {
	ring     *ring
	at, home int
	homeAt   time.Duration // the room's own phase, since ring.origin
	cost     time.Duration // 0 until it is placed
}

// Place records a room's cost per tick, which must be positive. It returns by how much the room should deviate from its
// own schedule: at most half an interval, either way. due is the time of any tick on that schedule. It and every are
// read only if s has no place yet.
func (p *Planner) Place(s *Seat, due time.Time, every, cost time.Duration) (offset time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if s.ring == nil {
		p.enter(s, due, every)
	}
	r := s.ring
	r.loads[s.at] -= s.cost
	s.at = r.choose(s, cost)
	s.cost = cost
	r.loads[s.at] += cost
	return r.nearest(r.every*time.Duration(s.at)/time.Duration(len(r.loads)) - s.homeAt)
}

func (p *Planner) enter(s *Seat, due time.Time, every time.Duration) {
	r := p.rings[every]
	if r == nil {
		r = &ring{every: every, origin: due, loads: make([]time.Duration, max(1, (every+width/2)/width))}
		if p.rings == nil {
			p.rings = map[time.Duration]*ring{}
		}
		p.rings[every] = r
	}
	r.seats++
	n, homeAt := time.Duration(len(r.loads)), r.positive(due.Sub(r.origin))
	home := int((homeAt*n + every/2) / every % n)
	*s = Seat{ring: r, at: home, home: home, homeAt: homeAt}
}

// Leave frees a seat. It does nothing if s has no place.
func (p *Planner) Leave(s *Seat) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if r := s.ring; r != nil {
		r.loads[s.at] -= s.cost
		if r.seats--; r.seats == 0 {
			delete(p.rings, r.every)
		}
	}
	*s = Seat{}
}

// choose returns the phase for a room that is not counted in r.loads: the fullest in which it fits, or else its home.
// A room that is moving shares nothing for up to a second. So once placed, it leaves a phase that is within Limit only
// if the phase's other rooms can follow.
func (r *ring) choose(s *Seat, cost time.Duration) int {
	best, fullest := s.at, r.loads[s.at]
	switch {
	case fullest+cost > Limit, fullest+cost > Budget && s.cost == 0:
		best, fullest = s.home, 0
	case s.cost > 0 && r.spaceAbove(fullest, cost) < fullest+cost:
		return s.at
	}
	for i, load := range r.loads {
		if load > fullest && load+cost <= Budget {
			best, fullest = i, load
		}
	}
	return best
}

// spaceAbove returns how much work, in rooms of the given cost, fits into the phases that have more than load.
func (r *ring) spaceAbove(load, cost time.Duration) (space time.Duration) {
	for _, other := range r.loads {
		if other > load && other < Budget {
			space += (Budget - other) / cost * cost
		}
	}
	return space
}

// positive returns d modulo the interval.
func (r *ring) positive(d time.Duration) time.Duration { return (d%r.every + r.every) % r.every }

// nearest returns the equivalent of d modulo the interval that is closest to 0.
func (r *ring) nearest(d time.Duration) time.Duration { return r.positive(d+r.every/2) - r.every/2 }
