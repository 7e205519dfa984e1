package health

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/callstats"
)

// Refusals, kicks, closed rooms, failed transfers, messages and log lines are part of every game, so no amount of them is
// wrong by itself. This file compares a new build with the one that it has replaced.

// Events that the watch counts itself.
const (
	sent    callstats.Event = "sent"    // messages to other rooms
	load    callstats.Event = "load"    // rooms and members, times seconds; without a kind, those of the host
	seconds callstats.Event = "seconds" // without a kind
)

// An event has become the rule if it occurs on nearly all occasions, and used to be the exception.
const (
	ruleShare, exceptionShare = 0.9, 0.25
	minOccasions              = 5
	minUnknownTargets         = 3 // transfers to a kind that the host lacks
)

// A flood is a multiple of the usual volume at that load, and more than games need.
const (
	minFloodTime = 9 // seconds
	minUsualLoad = 30
)

// floodRates has that multiple, and the least rates of a flood, in all and for each room and member. Those of messages are
// lower, because the store paces a loop between rooms.
var floodRates = map[callstats.Event]struct{ factor, all, each float64 }{sent: {5, 5, 1}, callstats.Logged: {10, 20, 5}}

// counts holds counts by topic.
type counts map[callstats.Topic]callstats.Count

func newCounts(all []callstats.Count) counts {
	t := counts{}
	for _, c := range all {
		t.add(c, 1)
	}
	return t
}

// add adds sign times c.
func (t counts) add(c callstats.Count, sign int64) {
	was := t[c.Topic]
	t[c.Topic] = callstats.Count{Topic: c.Topic, Events: was.Events + sign*c.Events, Others: was.Others + sign*c.Others,
		Text: cmp.Or(was.Text, c.Text)}
}

// plus returns t plus sign times o.
func (t counts) plus(o counts, sign int64) counts {
	sum := counts{}
	maps.Copy(sum, t)
	for _, c := range o {
		sum.add(c, sign)
	}
	return sum
}

func (t counts) of(kind string, e callstats.Event) float64 {
	return float64(t[callstats.Topic{Kind: kind, Event: e}].Events)
}

// behaviorWatch finds what a new build does very differently.
type behaviorWatch struct {
	usual   counts        // of the process's predecessors
	loads   counts        // since the process started
	past    []countSample // of callWindow, oldest first
	changed bool          // it has found a difference
}

type countSample struct {
	at     time.Time
	counts counts // since the process started
}

func (w *behaviorWatch) add(now time.Time, tallies []callstats.Count, kinds kindTable, m *meter) {
	if w.past == nil {
		w.past, w.loads = []countSample{{at: now}}, counts{}
	}
	count := func(to counts, kind string, e callstats.Event, n int) {
		to.add(callstats.Count{Topic: callstats.Topic{Kind: kind, Event: e}, Events: int64(n)}, 1)
	}
	elapsed := int(now.Unix() - w.past[len(w.past)-1].at.Unix())
	count(w.loads, "", seconds, elapsed)
	for name, k := range kinds {
		count(w.loads, name, load, elapsed*(k.Rooms+k.Members))
		count(w.loads, "", load, elapsed*(k.Rooms+k.Members))
	}
	total := newCounts(tallies).plus(w.loads, 1)
	m.each("limpet_messages_total", func(labels string, n float64) {
		if event, kind, _ := strings.Cut(labels, labelEnd); event == string(sent) && n > 0 {
			count(total, kind, sent, int(n))
		}
	})
	for len(w.past) > 1 && now.Sub(w.past[1].at) >= callWindow {
		w.past = w.past[1:]
	}
	w.past = append(w.past, countSample{now, total})
}

// problem reports the differences that go on, while the build b is new. b may be nil.
func (w *behaviorWatch) problem(node string, b *api.NewBuild) (p api.Problem, found bool) {
	last := w.past[len(w.past)-1]
	if b == nil || last.at.Sub(b.Since) > newBuildFor || w.usual.of("", seconds) == 0 {
		return p, false
	}
	p = BehaviorChanged.On(node, "")
	var details []string
	recent := last.counts.plus(w.past[0].counts, -1)
	for topic, c := range recent {
		var text string
		switch {
		case c.Events <= 0 || topic.Event == load || topic.Event == seconds:
		case topic.Event == sent || topic.Event == callstats.Logged:
			text = w.flood(topic, recent)
		default: // rare events need more than the window
			if text = cmp.Or(w.becameRule(topic, recent), w.becameRule(topic, last.counts)); text != "" {
				p.Severity = api.Critical
			}
		}
		if text != "" {
			details, p.Kinds = append(details, text), append(p.Kinds, topic.Kind)
		}
	}
	slices.Sort(details)
	slices.Sort(p.Kinds)
	p.Kinds = slices.Compact(p.Kinds)
	p.Detail, p.Kinds = firstOf(details), p.Kinds[:min(len(p.Kinds), api.MaxNamed)]
	w.changed = w.changed || len(details) > 0
	return p, len(details) > 0
}

// becameRule describes an event that used to be the exception and is now the rule, or returns "".
func (w *behaviorWatch) becameRule(topic callstats.Topic, now counts) string {
	rate := func(c callstats.Count) api.Calls { return api.Calls{Calls: c.Events + c.Others, Errors: c.Events} }
	c, usual := now[topic], w.usual[topic]
	is, was := rate(c), rate(usual)
	if is.ErrorRate() < ruleShare || was.ErrorRate() > exceptionShare {
		return ""
	}
	astray := topic.Event == callstats.TransferFailed && topic.Of == "" && was.Calls == 0 && c.Events >= minUnknownTargets
	if !astray && (c.Events < minOccasions || !callstats.Rose(was, is)) {
		return ""
	}
	// One client can cause any number of refusals, but the others' calls then go on working.
	expected := float64(usual.Others) * now.of("", seconds) / w.usual.of("", seconds)
	if topic.Event == callstats.Refused && (expected < minOccasions || float64(c.Others) > expected/2) {
		return ""
	}
	var what string
	switch n := fmt.Sprintf("%d of %d", is.Errors, is.Calls); topic.Event {
	case callstats.Refused:
		what = fmt.Sprintf("%s of kind %s refused %s calls", topic.Of, topic.Kind, n)
	case callstats.Kicked:
		what = fmt.Sprintf("rooms of kind %s kicked %s members who left", topic.Kind, n)
	case callstats.Closed:
		what = fmt.Sprintf("%s rooms of kind %s closed, and deleted their state, instead of staying empty", n, topic.Kind)
	case callstats.TransferFailed:
		what = fmt.Sprintf("%s transfers from kind %s to %s failed", n, topic.Kind, cmp.Or(topic.Of, "an unknown kind"))
	case callstats.Misfit:
		what = fmt.Sprintf("%s samples of %s of kind %s do not fit the type", n, topic.Of, topic.Kind)
	}
	return fmt.Sprintf("%s (before: %d of %d), most often with %q", what, was.Errors, was.Calls, c.Text)
}

// flood describes a volume that the load does not explain, or returns "".
func (w *behaviorWatch) flood(topic callstats.Topic, now counts) string {
	n, elapsed, least := float64(now[topic].Events), now.of("", seconds), floodRates[topic.Event]
	if elapsed < minFloodTime || w.usual.of(topic.Kind, load) < minUsualLoad ||
		n < max(least.all*elapsed, least.each*now.of(topic.Kind, load)) {
		return ""
	}
	grown := func(kind string, e callstats.Event) float64 { return now.of(kind, e) / w.usual.of(kind, e) }
	was := float64(w.usual[topic].Events)
	if n < least.factor*was*max(grown("", seconds), grown("", load), grown(topic.Kind, load)) {
		return ""
	}
	rates := fmt.Sprintf("a second (before: %.1f)", was/w.usual.of("", seconds))
	if topic.Event == sent {
		return fmt.Sprintf("rooms of kind %s send %.0f messages %s", topic.Kind, n/elapsed, rates)
	}
	return fmt.Sprintf("rooms of kind %s log %.0f lines %s, most often %q", topic.Kind, n/elapsed, rates, now[topic].Text)
}

// baseline returns what the next process is compared with. A build that differs counts only once it is no longer new.
func (w *behaviorWatch) baseline() []callstats.Count {
	all := w.past[len(w.past)-1].counts
	switch {
	case all.of("", seconds) > newBuildFor.Seconds():
	case w.changed:
		all = w.usual
	default:
		all = all.plus(w.usual, 1)
	}
	return slices.Collect(maps.Values(all))
}
