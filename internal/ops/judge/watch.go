// Package judge decides whether a game's handlers fail, and names what an operator can accept in a deploy.
//
// Hosts count calls (package callstats). Each has a [Watch], which compares the counts with its own past, also across a handover.
package judge

import (
	"time"

	"github.com/limpet-games/limpet/internal/base/callstats"
)

// window is how long a failure counts.
const window = time.Minute

// Watch judges one process. It is not safe for concurrent use.
//
// A failure that it has found does not become usual.
type Watch struct {
	inherited Table     // the baseline; constant
	learned   Table     // the process's own counts from before the window, except while they were failing
	past      []reading // of the window, oldest first; never empty

	failing map[callstats.Topic]bool // at the last reading
}

type reading struct {
	age    time.Duration
	counts Table
}

// NewWatch returns a Watch that compares with a baseline.
func NewWatch(baseline Table) *Watch {
	return &Watch{inherited: baseline, learned: Table{}, past: []reading{{}}, failing: map[callstats.Topic]bool{}}
}

// Add adds what the process has counted since its start, age ago.
func (w *Watch) Add(age time.Duration, counts []callstats.Count) {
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

// Judge returns the findings at the last reading, at most one for each topic.
func (w *Watch) Judge() (found []Finding) {
	clear(w.failing)
	for _, recent := range w.Recent().Sorted() {
		topic, all := recent.Topic, w.last().counts
		inherited := w.inherited[topic]
		usual := sum(inherited, w.learned[topic], 1)
		switch {
		case topic.Event == callstats.Errors && handlerFails(recent, usual):
			found = append(found, Finding{topic, Describe(recent, usual)})
		case topic.Event == callstats.Errors && recent.Events > 0 && neverWorked(topic, all, inherited):
			found = append(found, Finding{topic, Describe(all[topic], inherited)})
		case topic.Event == callstats.Undecodable && decodingFails(recent, inherited):
			found = append(found, Finding{topic, Describe(recent, inherited)})
		default:
			continue
		}
		w.failing[topic] = true
	}
	return found
}

// inheritedFor is how long a process passes on the baseline that it has inherited, because it has seen little itself.
const inheritedFor = 15 * time.Minute

// Baseline returns the baseline for the next process.
func (w *Watch) Baseline() (all []callstats.Count) {
	next := Table{}
	for topic, c := range w.inherited {
		if w.last().age <= inheritedFor || w.failing[topic] {
			next.add(c)
		}
	}
	for topic, recent := range w.Recent() {
		if w.failing[topic] {
			recent = callstats.Count{Topic: topic}
		}
		next.add(sum(recent, w.learned[topic], 1))
	}
	for _, c := range next {
		c.Text, c.Repeats = "", 0
		all = append(all, c)
	}
	return all
}
