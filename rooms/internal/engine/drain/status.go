package drain

import (
	"cmp"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
)

// MaxBlockers is the maximum number of rooms that a status lists as blocking the drain.
const MaxBlockers = 20

// Status reports the progress of the current drain, or the result of the last one.
func (d *Drainer) Status() api.DrainStatus {
	r, left := d.last.Load(), d.cfg.roomsLeft()
	s := api.DrainStatus{Host: string(d.cfg.Node), State: api.DrainNone, Left: left, ETA: -1, Blockers: []api.Blocker{}}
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
	if s.Rate > 0 && r.state == api.DrainRunning && s.Waits == "" {
		s.ETA = float64(left) / s.Rate
	}
	for _, b := range r.blocked {
		if b.Tries > 0 && d.cfg.Host.Has(b.Room) {
			s.Blockers = append(s.Blockers, b.Blocker)
		}
	}
	slices.SortFunc(s.Blockers, func(a, b api.Blocker) int {
		return cmp.Or(cmp.Compare(b.Tries, a.Tries), cmp.Compare(a.Room, b.Room))
	})
	s.Blockers = s.Blockers[:min(len(s.Blockers), MaxBlockers)]
	return s
}
