// Package judge decides whether a build fails, or behaves very differently from the one before it.
//
// Hosts count events (package callstats). A [Watch] compares the counts with a baseline, by the table in rules.go. Each host
// has one for its health verdict. A rollout has one for each upgraded host, with a baseline that includes other hosts.
package judge

import (
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
)

// Stage selects the rules that apply to a build. A higher one adds rules.
type Stage int

// The stages.
const (
	Established Stage = iota // the build is not new
	Fresh                    // it has just replaced another
	Settled                  // it is new, and has run for SettleTime
)

const (
	// SettleTime keeps what a build does once, at its start, from being taken for its behavior.
	SettleTime = 30 * time.Second
	// NewFor is how long a build counts as new.
	NewFor = 15 * time.Minute

	window = time.Minute // a finding needs an event that is no older
)

// Watch judges one process. It is not safe for concurrent use.
//
// What it finds does not become usual: a failure never, and a change only once the build is no longer new.
type Watch struct {
	inherited Table     // the baseline; constant
	learned   Table     // the process's own counts from before the window, except while they were failing
	past      []reading // of the window, oldest first; never empty

	failing map[api.Topic]bool // by the rules of Established, at the last reading
	suspect map[api.Topic]bool // by any rule, at any reading
}

type reading struct {
	age    time.Duration
	counts Table
}

// NewWatch returns a Watch that compares with a baseline.
func NewWatch(baseline Table) *Watch {
	return &Watch{inherited: baseline, learned: Table{}, past: []reading{{}}, failing: map[api.Topic]bool{}, suspect: map[api.Topic]bool{}}
}

// Add adds what the process has counted since its start, age ago.
func (w *Watch) Add(age time.Duration, counts []api.Count) {
	for len(w.past) > 1 && age-w.past[1].age >= window {
		for topic, c := range w.past[1].counts.Since(w.past[0].counts) {
			if !w.failing[topic] {
				w.learned.add(c)
			}
		}
		w.past = w.past[1:]
	}
	w.past = append(w.past, reading{age, NewTable(counts)})
}

func (w *Watch) last() reading { return w.past[len(w.past)-1] }

// Recent returns the counts of the last minute.
func (w *Watch) Recent() Table { return w.last().counts.Since(w.past[0].counts) }

// Judge returns the findings at the last reading, at most one for each topic. The references are counts of a good build. They
// excuse what they show too, such as the errors from a service that is down.
func (w *Watch) Judge(stage Stage, references ...Table) (found []Finding) {
	clear(w.failing)
	for _, recent := range w.Recent().Sorted() {
		for _, r := range rules {
			text := w.apply(r, recent, references)
			if text == "" {
				continue
			}
			w.suspect[recent.Topic], w.failing[recent.Topic] = true, r.from == Established
			if r.from <= stage {
				found = append(found, Finding{recent.Topic, text})
			}
			break // an event's rules are in the order of their stages
		}
	}
	return found
}

// apply describes how a topic breaks a rule, or returns "".
func (w *Watch) apply(r rule, recent api.Count, references []Table) string {
	topic, all := recent.Topic, w.last().counts
	if r.event != topic.Event || recent.Events == 0 {
		return ""
	}
	if r.only != nil && !r.only(topic, all) {
		return ""
	}
	usual, spans := w.inherited[topic], []api.Count{recent}
	if r.from != Established || r.only != nil { // it is about all that the process has done, and rare events need more than the window
		spans = append(spans, all[topic])
	}
	if r.from == Established && !r.absolute {
		usual = sum(usual, w.learned[topic], 1)
	}
	if i := slices.IndexFunc(spans, func(now api.Count) bool { return r.holds(now, usual, references) }); i >= 0 {
		return Describe(spans[i], usual)
	}
	return ""
}

// Baseline returns the baseline for the next process.
func (w *Watch) Baseline() (all []api.Count) {
	next, isNew := Table{}, w.last().age <= NewFor
	for topic, c := range w.inherited {
		if isNew || w.failing[topic] {
			next.add(c)
		}
	}
	for topic, recent := range w.Recent() {
		switch {
		case isNew && w.suspect[topic]:
		case w.failing[topic]:
			next.add(sum(api.Count{Topic: topic}, w.learned[topic], 1))
		default:
			next.add(sum(recent, w.learned[topic], 1))
		}
	}
	for _, c := range next {
		c.Text, c.Repeats = "", 0
		all = append(all, c)
	}
	return all
}
