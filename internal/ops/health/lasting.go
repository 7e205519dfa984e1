package health

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
)

// This file decides when a finding becomes a problem, and when that is over.

// sighting records since when, and in how many consecutive checks, a condition has been found.
type sighting struct {
	since  time.Time
	checks int
	missed int          // checks since it was last found
	last   *api.Problem // what was reported then; nil unless the condition lingers
}

// lingerChecks keeps a diagnosis whose evidence is near a threshold from coming and going.
const lingerChecks = 12

// lasting returns the problems that have persisted long enough and have no known cause, with their start times.
func (w *Watcher) lasting(found []api.Problem, now time.Time) []api.Problem {
	seen, lasted := map[string]sighting{}, []api.Problem{}
	for _, p := range found {
		c := conditionOf(p.Code)
		at, again := w.seen[p.Code]
		if !again {
			at.since = cmp.Or(p.Since, now) // a trend begins before it can be found
		}
		at.checks, at.missed = at.checks+1, 0
		if p.Since = at.since; at.checks >= c.lasts {
			lasted = append(lasted, p)
			if c.diagnosed {
				at.last = &p
			}
		}
		seen[p.Code] = at
	}
	for _, code := range slices.Sorted(maps.Keys(w.seen)) {
		if at := w.seen[code]; at.last != nil && at.missed < lingerChecks && !hasCode(found, code) {
			at.missed++
			seen[code], lasted = at, append(lasted, *at.last)
		}
	}
	w.seen = seen
	lasted = w.explainLag(found, lasted)
	// A diagnosis explains nothing until it has lasted, and nothing once its evidence is gone.
	explains := func(c *Condition) bool { return hasCode(found, c.Code) && (!c.diagnosed || seen[c.Code].last != nil) }
	return slices.DeleteFunc(lasted, func(p api.Problem) bool { return slices.ContainsFunc(conditionOf(p.Code).causes, explains) })
}

// lagCauses counts the causes that have been found since rooms began to lag. They vary, above all while rooms recover, so
// a short episode may have none that lasts as long as the lag.
type lagCauses [3]sighting

// add counts a check's causes, and returns the most frequent one so far.
func (l *lagCauses) add(found []api.Problem) (leading sighting) {
	for i, c := range [len(l)]*Condition{CodeSlow, StateLarge, HostBusy} {
		if at := slices.IndexFunc(found, func(p api.Problem) bool { return p.Code == c.Code }); at >= 0 {
			l[i].checks, l[i].last = l[i].checks+1, new(found[at])
		}
		if l[i].checks > leading.checks {
			leading = l[i]
		}
	}
	return leading
}

// explainLag adds the leading cause of lag that has just become a problem, unless it is one already.
func (w *Watcher) explainLag(found, lasted []api.Problem) []api.Problem {
	lag := w.seen[RoomsLate.Code]
	if lag.checks <= 1 {
		w.lagCauses = lagCauses{}
	}
	cause := w.lagCauses.add(found)
	if lag.checks != RoomsLate.lasts || lag.missed > 0 || cause.last == nil || hasCode(lasted, cause.last.Code) {
		return lasted
	}
	cause.last.Since = lag.since
	w.seen[cause.last.Code] = sighting{since: lag.since, checks: lag.checks, last: cause.last}
	return slices.Insert(lasted, 0, *cause.last)
}
