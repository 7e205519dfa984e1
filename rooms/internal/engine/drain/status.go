package drain

import (
	"cmp"
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/engine/migration"
	"github.com/limpet-games/limpet/wire"
)

// MaxBlockers is the maximum number of rooms that a status lists as blocking the drain.
const MaxBlockers = 20

// State is the state of a drain, as the log names it.
type State string

// The states. Only in None and Cancelled does the host accept rooms.
const (
	None      State = "serving"
	Running   State = "draining"
	Done      State = "drained"
	Cancelled State = "cancelled"
	Failed    State = "failed" // some rooms remain
)

// Status is the progress of a drain. Times are in seconds.
type Status struct {
	State             State
	Error             string
	Total             int // rooms at the start, and those that have arrived since
	Left, Moved       int
	Failures          int     // attempts
	Elapsed, Deadline float64 // from the start
	Rate, ETA         float64 // rooms per second so far, and the time left at that rate, or -1
	Pause             migration.Percentiles
	Waits             string // what blocks the whole drain, if anything
	Blockers          []Blocker
}

// Blocker is a room that could not be migrated yet.
type Blocker struct {
	Room  wire.RoomID
	Tries int
	Error string
}

// Status reports the progress of the current drain, or the result of the last one.
func (d *Drainer) Status() Status {
	r, left := d.last.Load(), d.cfg.roomsLeft()
	s := Status{State: None, Left: left, ETA: -1}
	if r == nil {
		return s
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	end := r.ended
	if end.IsZero() {
		end = time.Now()
	}
	s.State, s.Total, s.Moved, s.Failures = r.state, max(r.total, left), r.moved, r.failures
	s.Elapsed, s.Deadline, s.Pause = end.Sub(r.started).Seconds(), r.opts.Deadline.Seconds(), r.pauses.Summary()
	if r.err != nil {
		s.Error = r.err.Error()
	}
	if r.waiting.Load() {
		s.Waits = "store unreachable: rooms keep running on this host"
	}
	if s.Elapsed > 0 {
		s.Rate = float64(r.moved) / s.Elapsed
	}
	if s.Rate > 0 && r.state == Running && s.Waits == "" {
		s.ETA = float64(left) / s.Rate
	}
	for _, b := range r.blocked {
		if b.Tries > 0 && d.cfg.Host.Has(b.Room) {
			s.Blockers = append(s.Blockers, b.Blocker)
		}
	}
	slices.SortFunc(s.Blockers, func(a, b Blocker) int {
		return cmp.Or(cmp.Compare(b.Tries, a.Tries), cmp.Compare(a.Room, b.Room))
	})
	s.Blockers = s.Blockers[:min(len(s.Blockers), MaxBlockers)]
	return s
}
