package health

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/base/callstats"
	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/internal/base/sys/pressure"
	"github.com/limpet-games/limpet/internal/ops/api"
)

// diagnosis tells slow game code, a busy machine, a slow store and growing memory apart.
type diagnosis struct {
	at         time.Time // of the metrics that found is based on
	trends     []memoryTrend
	goroutines []goroutineTrend
	states     stateWatch
	handlers   handlerWatch
	baseline   []callstats.Count // for the next process
	found      []api.Problem
}

// check adds the problems of the latest sample. They replace those with the same code that m has found.
func (d *diagnosis) check(l *Findings, cfg *Config, m *meter) {
	if len(m.past) == 0 {
		return
	}
	if at := m.past[len(m.past)-1].at; !at.Equal(d.at) {
		var u pressure.Usage
		if cfg.Usage != nil {
			u = cfg.Usage()
		}
		d.at = at
		s := newSurvey(cfg.Rooms, u)
		d.sample(l, s, m)
		d.handlers.add(at, cfg.Calls)
		d.found = append(d.found, d.handlers.problems(l.node)...)
		d.baseline = d.handlers.Baseline()
	}
	for _, p := range d.found {
		l.found = append(slices.DeleteFunc(l.found, func(o api.Problem) bool { return o.Code == p.Code }), p)
	}
	d.handlers.nameSlowest(l.found)
}

func (d *diagnosis) sample(l *Findings, s *survey, m *meter) {
	d.found = s.problems(l.node)
	// A process that is short of CPU reads every response late.
	starved := s.usage.CPU >= fullCPU || s.contended && hasCode(d.found, HostBusy.Code)
	if p, ok := m.slowStore(l); ok && !starved {
		d.found = append(d.found, p)
	}
	point, growing := pointOf(d.at, s, m.sum("limpet_gateway_connections")), false
	for i := range d.trends {
		d.trends[i].add(point)
		if p, ok := d.trends[i].problem(l.node, s.usage); ok && !growing {
			d.found, growing = append(d.found, p), true
		}
	}
	for i := range d.goroutines {
		d.goroutines[i].add(goroutinePoint{d.at, s.usage.Goroutines, point.load[0] + point.load[1]})
		if p, ok := d.goroutines[i].problem(l.node); ok && !hasCode(d.found, p.Code) {
			d.found = append(d.found, p)
		}
	}
	d.found = append(d.found, d.states.problems(l.node, d.at, s.large)...)
	if p, ok := m.failingRooms(l.node); ok {
		d.found = append(d.found, p)
	}
}

func hasCode(all []api.Problem, code string) bool {
	return slices.ContainsFunc(all, func(p api.Problem) bool { return p.Code == code })
}

// A store is slow from these times, in seconds.
const (
	slowRoundTrip = 0.05
	slowAppend    = 0.1 // players of journaled rooms wait for each append, so this is critical
	slowSave      = 0.5 // for a batch of checkpoints
)

// slowStore reports whether the store responds, but slowly.
func (m *meter) slowStore(l *Findings) (p api.Problem, found bool) {
	trip := m.past[len(m.past)-1].value("limpet_store_round_trip_seconds", "")
	appends, saves := m.recentMean("limpet_journal_append_seconds"), m.recentMean("limpet_checkpoint_call_seconds")
	timesOut := hasCode(l.found, StoreSilent.Code)
	if timesOut && m.recentIncrease("limpet_checkpoint_stored_total", "", 2) == 0 {
		return p, false
	}
	var parts []string
	switch {
	case trip >= slowRoundTrip && timesOut:
		parts = append(parts, "heartbeats time out, so durable acks pause and no new rooms start")
	case trip >= slowRoundTrip:
		parts = append(parts, fmt.Sprintf("a round trip takes %.0f ms", trip*1000))
	}
	if appends >= slowAppend || len(parts) > 0 && appends > 0 {
		parts = append(parts, fmt.Sprintf("players of journaled rooms wait %.0f ms for each response", appends*1000))
	}
	if saves >= slowSave {
		parts = append(parts, fmt.Sprintf("saving checkpoints takes %.0f ms", saves*1000))
	}
	p = StoreSlow.On(l.node, strings.Join(parts, ", and "))
	if timesOut || appends >= slowAppend {
		p.Severity = api.Critical
	}
	return p, len(parts) > 0
}

// failingRooms reports the kinds whose rooms have recently panicked or hung.
func (m *meter) failingRooms(node string) (p api.Problem, found bool) {
	p = RoomsFailing.On(node, "")
	first := m.past[0].values
	if m.past[len(m.past)-1].at.Sub(m.past[0].at) < eventWindow { // the process is new, and rooms may have failed before its first sample
		first = nil
	}
	var kinds []string
	m.each("limpet_room_endings_total", func(labels string, n float64) {
		kind, why, _ := strings.Cut(labels, labelEnd)
		if n -= first[series{"limpet_room_endings_total", labels}]; why == "failed" && n > 0 {
			kinds, p.Count = append(kinds, kind), p.Count+int(n)
		}
	})
	slices.Sort(kinds)
	p.Kinds = kinds[:min(len(kinds), api.MaxNamed)]
	p.Detail = "kinds: " + strings.Join(p.Kinds, ", ")
	return p, len(kinds) > 0
}

// newBuildFor is how long after the start of a build a problem is attributed to it.
const newBuildFor = 15 * time.Minute

// markNewBuild marks the problems that a build can cause and that began shortly after b, which may be nil.
func markNewBuild(found []api.Problem, b *api.NewBuild) {
	for i := range found {
		p := &found[i]
		if b == nil || !conditionOf(p.Code).byBuild || p.Since.Sub(b.Since) > newBuildFor {
			continue
		}
		p.After = new(*b)
	}
}

// afterBuild says when a problem began relative to its new build.
func afterBuild(p *api.Problem) string {
	text := fmt.Sprintf("began %s after build %s started", max(0, p.Since.Sub(p.After.Since)).Truncate(time.Second), p.After.Build)
	if p.After.Previous != "" {
		text += " in place of " + p.After.Previous
	}
	return text
}

// record adds the diagnoses that have begun, become more severe or ended to the node's history.
func record(log *history.Log, before, now []api.Problem) {
	for _, p := range now {
		known := slices.ContainsFunc(before, func(o api.Problem) bool { return o.Code == p.Code && urgency(o.Severity) <= urgency(p.Severity) })
		if known || !conditionOf(p.Code).diagnosed || p.Severity == api.Hint {
			continue
		}
		e := history.Event{What: history.ProblemBegan, Text: fmt.Sprintf("%s (%s)", p.Title, p.Severity)}
		if p.After != nil { // before the detail, which may be cut off
			e.Text += ", " + afterBuild(&p)
		}
		if e.Text += ": " + p.Detail; len(p.Rooms) == 1 {
			e.Room = p.Rooms[0]
		}
		log.Add(e)
	}
	for _, p := range before {
		lasts := slices.ContainsFunc(now, func(o api.Problem) bool { return o.Code == p.Code && o.Severity != api.Hint })
		if conditionOf(p.Code).diagnosed && p.Severity != api.Hint && !lasts {
			log.Add(history.Event{What: history.ProblemEnded, Text: "Resolved: " + p.Title})
		}
	}
}
