package alert

import (
	"maps"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/health"
)

const (
	// beginsAfter is the number of verdicts in which one node must have a problem. They need not be consecutive, so a
	// problem that comes and goes is reported too, but a restart or a failover is over sooner.
	beginsAfter = 4
	// forgetAfter is the absence after which that count starts again.
	forgetAfter = time.Minute
	// relapseWithin is the time after its end in which a problem's return counts as a relapse.
	relapseWithin = 2 * time.Hour
)

// endsAfter is how long a problem must be absent, by its number of relapses. A flapping problem thus becomes one incident.
var endsAfter = retry.Backoff{Initial: time.Minute, Max: time.Hour}

// observer turns the verdicts that one sender computes into incidents. It measures time in rounds, so a pause of the process
// is no evidence.
type observer struct {
	warns     bool // problems that wake nobody become incidents too
	elapsed   time.Duration
	sightings map[subject]sighting
	// The value of elapsed when a problem was last present or may have been, by code, and when it last had a cause.
	present   map[string]time.Duration
	explained map[subject]time.Duration
}

// subject is a problem of one node, or of the cluster if node is empty. A rollout disturbs each node briefly, which must not
// add up. The time for which the problem has been a reason to wake somebody is a subject of its own.
type subject struct {
	code, node string
	waking     bool
}

type sighting struct {
	count int
	last  time.Duration
	first time.Time
}

func newObserver(warns bool) *observer {
	return &observer{warns: warns, sightings: map[subject]sighting{}, present: map[string]time.Duration{}, explained: map[subject]time.Duration{}}
}

// observe records in the ledger which incidents begin, become critical or end with a verdict.
func (o *observer) observe(l *Ledger, verdict *api.Health, now time.Time) {
	o.elapsed += roundInterval
	maps.DeleteFunc(o.sightings, func(_ subject, s sighting) bool { return o.elapsed-s.last > forgetAfter })
	for _, p := range verdict.Problems {
		o.present[p.Code] = o.elapsed
		warningSince, isWarning := o.warning(p, now)
		alarmSince, isAlarm := o.alarm(verdict, p, now)
		switch {
		case isAlarm:
			p.Severity = api.Critical
			raise(l, p, alarmSince, now)
		case isWarning:
			p.Severity = api.Warning
			raise(l, p, warningSince, now)
		}
	}
	for code, i := range l.Incidents {
		if !i.open() {
			continue
		}
		if _, known := o.present[code]; !known || health.MayHide(verdict, code) {
			o.present[code] = o.elapsed
		}
		if absent := o.elapsed - o.present[code]; absent >= endsAfter.Delay(i.Relapses) {
			i.Ended = now.Add(-absent + roundInterval)
			l.put(code, i, now)
		}
	}
}

// warning reports whether a problem deserves a silent message, and since when it has lasted.
func (o *observer) warning(p api.Problem, now time.Time) (since time.Time, due bool) {
	about := subject{code: p.Code}
	if !o.warns || p.Code == health.AlertsFail.Code || o.isSymptom(about, len(p.Causes) > 0) {
		return since, false
	}
	return o.sight(about, p, sightingsNeeded(p), now)
}

// alarm reports whether it is time to wake somebody for a problem, and since when it has lasted. A cause takes the place of
// its symptom only if it wakes somebody as soon.
func (o *observer) alarm(verdict *api.Health, p api.Problem, now time.Time) (since time.Time, due bool) {
	after, wakes := health.Wakes(verdict, p)
	takesItsPlace := func(cause api.Problem) bool {
		causeAfter, causeWakes := health.Wakes(verdict, cause)
		return slices.Contains(p.Causes, cause.Code) && causeWakes && causeAfter <= after
	}
	about := subject{code: p.Code, waking: true}
	if !wakes || o.isSymptom(about, slices.ContainsFunc(verdict.Problems, takesItsPlace)) {
		return since, false
	}
	return o.sight(about, p, 1+int(after/roundInterval), now)
}

// isSymptom reports whether a problem has a cause, or had one when the events happened that it still counts.
func (o *observer) isSymptom(about subject, hasCause bool) bool {
	if hasCause {
		o.explained[about] = o.elapsed
	}
	at, ever := o.explained[about]
	return ever && o.elapsed-at <= health.Aftermath
}

// sight counts a problem, and reports whether one node has had it in enough verdicts, and since when.
func (o *observer) sight(about subject, p api.Problem, enough int, now time.Time) (since time.Time, lasts bool) {
	nodes := p.Nodes
	if len(nodes) == 0 {
		nodes = []string{""}
	}
	for _, about.node = range nodes {
		s, again := o.sightings[about]
		if !again {
			s.first = now
		}
		s.count, s.last = s.count+1, o.elapsed
		o.sightings[about] = s
		if s.count >= enough {
			since, lasts = s.first, true
		}
	}
	if !p.Since.IsZero() && p.Since.Before(since) {
		since = p.Since
	}
	return since, lasts
}

// sightingsNeeded returns the number of verdicts after which a problem has lasted. Anybody can have logins rejected, and one
// burst of them stays in the verdict for health.Aftermath. Only a problem that outlasts this shows that they keep failing.
//
// Nodes run different builds in every rolling update of Kubernetes, and during an operator's own canary.
func sightingsNeeded(p api.Problem) int {
	switch p.Code {
	case health.LoginsRefused.Code:
		return beginsAfter + int(health.Aftermath/roundInterval)
	case health.BuildsDiffer.Code:
		return int(health.MaxRolloutTime / roundInterval)
	}
	return beginsAfter
}

// raise opens the incident of a problem, makes it critical, or has it repeated.
func raise(l *Ledger, p api.Problem, since, now time.Time) {
	i, known := l.Incidents[p.Code]
	switch {
	case i.open() && i.needsRepeating(now):
		i.Told = longAgo
	case i.open():
		if i.Severity == api.Critical || p.Severity != api.Critical {
			return
		}
	case known && i.Told != resolved: // nobody has heard of its end, so it goes on
		i.Ended = time.Time{}
	case known && now.Sub(i.Ended) < relapseWithin:
		i = incident{Began: since, Relapses: i.Relapses + 1}
	default:
		i = incident{Began: since}
	}
	if i.Severity != api.Critical {
		i.Severity = p.Severity
	}
	i.Title, i.Nodes, i.About = p.Title, p.Nodes[:min(len(p.Nodes), api.MaxNamed)], about(p, i.Began)
	l.put(p.Code, i, now)
}
