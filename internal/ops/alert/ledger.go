package alert

import (
	"cmp"
	"maps"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
)

// Ledger records the problems, and what the webhook has been told of them. There is no queue of messages: the next one is
// the difference between the two. Nodes of different releases exchange ledgers as JSON.
type Ledger struct {
	// Incidents has the latest incident of each problem code. None is removed, so a stale copy cannot bring one back.
	Incidents map[string]incident `json:"incidents"`
	Pace      pace                `json:"pace"`
}

// revision orders the changes of one part of a ledger. It follows the clock, but never goes back.
type revision int64

func (r revision) next(now time.Time) revision { return max(r+1, revision(now.UnixMilli())) }

// incident is a period in which the cluster has a problem.
type incident struct {
	Revision revision     `json:"revision"`
	Title    string       `json:"title"`
	Severity api.Severity `json:"severity"` // critical once it has woken somebody
	Nodes    []string     `json:"nodes,omitempty"`
	Began    time.Time    `json:"began"`
	Ended    time.Time    `json:"ended,omitzero"`
	Relapses int          `json:"relapses,omitempty"` // how often in a row the problem has soon come back

	// About has the details and the next step, until they have been sent.
	About string `json:"about,omitempty"`
	// Told is the status that the webhook has last been sent, or "" if it knows nothing of this incident.
	Told   string    `json:"told,omitempty"`
	ToldAt time.Time `json:"told_at,omitzero"`
}

// The values of incident.Told, beside the severities.
const (
	resolved = "resolved"
	longAgo  = "long ago" // it differs from every status, so a message is due
)

// repeatAfter is the time after which a problem that lasts is reported again.
const repeatAfter = 24 * time.Hour

// needsRepeating reports whether the last message about an open incident is too old.
func (i incident) needsRepeating(now time.Time) bool {
	told := cmp.Or(i.ToldAt, time.UnixMilli(int64(i.Revision)))
	return i.Told == i.status() && now.Sub(told).Abs() >= repeatAfter
}

func (i incident) open() bool { return !i.Began.IsZero() && i.Ended.IsZero() }

// status returns the severity of an open incident, and otherwise resolved.
func (i incident) status() string {
	if i.open() {
		return string(i.Severity)
	}
	return resolved
}

func (l *Ledger) put(code string, i incident, now time.Time) {
	i.Revision = l.Incidents[code].Revision.next(now)
	l.Incidents[code] = i
}

// merge adopts the parts of other that are newer.
func (l *Ledger) merge(other Ledger) {
	for code, i := range other.Incidents {
		if i.Revision > l.Incidents[code].Revision {
			l.Incidents[code] = i
		}
	}
	if other.Pace.Revision > l.Pace.Revision {
		l.Pace = other.Pace
	}
}

func (l *Ledger) clone() Ledger { return Ledger{maps.Clone(l.Incidents), l.Pace} }

// markTold records that a message has been delivered.
func (l *Ledger) markTold(m message, now time.Time) {
	for code, status := range m.tells {
		i := l.Incidents[code]
		i.Told, i.ToldAt = status, now
		if i.status() == status {
			i.About = ""
		}
		l.put(code, i, now)
	}
}
