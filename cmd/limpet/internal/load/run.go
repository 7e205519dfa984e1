// Package load aggregates the bots' reports of a load test into a table, an HTML report and a pass or fail result.
package load

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/base/botproto"
	"github.com/limpet-games/limpet/internal/base/sys/display"
)

// Run is a running or finished load test.
type Run struct {
	Players int           // requested number of bots
	For     time.Duration // requested duration; 0: unlimited

	botproto.Report          // the last one
	Broken          []string // descriptions of the failed checks
	Busy            string   // warning if the load generator itself was overloaded
	Causes          []string // what the cluster says about the errors of the game's handlers
	History         []Moment
}

// Summary is the JSON report of a run.
type Summary struct {
	Players int              `json:"players"`
	Total   botproto.Figures `json:"total"`
	Errors  map[string]int   `json:"errors"`
	Waiting int              `json:"waiting"`
	KeptOut map[string]int   `json:"kept_out,omitempty"`
	Broken  []string         `json:"broken"`
	Busy    string           `json:"busy,omitempty"`
	History []Moment         `json:"history"`
	Causes  []string         `json:"causes,omitempty"`
}

// Summary returns the JSON report.
func (r *Run) Summary() Summary {
	return Summary{r.Players, r.Total, r.Errors, r.Waiting, r.KeptOut, r.Broken, r.Busy, r.History, r.Causes}
}

// Moment is one interval of the run, for the charts.
type Moment struct {
	At      float64          `json:"at"` // its end, in seconds since the start
	Playing int              `json:"playing"`
	Figures botproto.Figures `json:"figures"`
}

// mostMoments is the maximum length of a run's history. When it is reached, adjacent moments are merged.
const mostMoments = 600

// Add records the next report.
func (r *Run) Add(report botproto.Report) {
	r.Report = report
	r.Busy = busy(&report.Total, report.CPUs)
	m := Moment{report.At, report.Playing, report.Last}
	if last := len(r.History) - 1; last >= 0 && r.History[last].Figures.Seconds+m.Figures.Seconds < 1.5*r.History[0].Figures.Seconds {
		r.History[last] = join(r.History[last], m)
		return
	}
	r.History = append(r.History, m)
	if len(r.History) == mostMoments {
		for i := range mostMoments / 2 {
			r.History[i] = join(r.History[2*i], r.History[2*i+1])
		}
		r.History = r.History[:mostMoments/2]
	}
}

// join merges two moments, keeping the larger of each percentile.
func join(a, b Moment) Moment {
	f, g := &a.Figures, b.Figures
	for _, t := range [][2]*botproto.Times{
		{&f.Latency, &g.Latency}, {&f.Lateness, &g.Lateness}, {&f.Gaps, &g.Gaps}, {&f.Joins, &g.Joins}, {&f.Timers, &g.Timers},
		{&f.Silence, &g.Silence}, {&f.Requests, &g.Requests}, {&f.Transfers, &g.Transfers}, {&f.UnaskedTransfers, &g.UnaskedTransfers},
		{&f.InputLatency, &g.InputLatency},
	} {
		to, of := t[0], t[1]
		*to = botproto.Times{
			Count: to.Count + of.Count, P50: max(to.P50, of.P50), P95: max(to.P95, of.P95), P99: max(to.P99, of.P99), Max: max(to.Max, of.Max),
		}
	}
	f.Seconds += g.Seconds
	f.Played += g.Played
	f.CPU += g.CPU
	f.Silent += g.Silent
	f.Unanswered += g.Unanswered
	for _, c := range [][2]*uint64{
		{&f.Up, &g.Up}, {&f.Down, &g.Down}, {&f.Inputs, &g.Inputs}, {&f.States, &g.States}, {&f.Messages, &g.Messages},
		{&f.Dropped, &g.Dropped}, {&f.Resumed, &g.Resumed}, {&f.Rewound, &g.Rewound}, {&f.Missed, &g.Missed}, {&f.Errors, &g.Errors},
	} {
		*c[0] += *c[1]
	}
	return Moment{b.At, b.Playing, *f}
}

const (
	lateTimers = 5.0   // ms
	minStall   = 500.0 // ms; it is a single sample of the timers
	mostCPU    = 0.9   // of what the bots may use
)

// busy returns a warning if the load generator is overloaded, and otherwise "".
func busy(f *botproto.Figures, cpus float64) string {
	used := f.CPU / max(f.Seconds, 0.001)
	if f.Joins.Count > 0 && f.Timers.P99 < lateTimers && f.Timers.Max >= minStall {
		return fmt.Sprintf("The load generator stalled for %s ms. The times above include that.", ms(f.Timers.Max))
	}
	if f.Joins.Count == 0 || f.Timers.P99 < lateTimers && used < mostCPU*cpus {
		return ""
	}
	return fmt.Sprintf("The load generator was overloaded: its timers lagged by %s ms (p99), with %.1f of %.0f CPUs in use. The "+
		"times above include that lag. Use fewer bots or a larger machine.", ms(f.Timers.P99), used, cpus)
}

// Limits are the thresholds that a run must not exceed. A zero duration disables its check.
type Limits struct {
	Latency, Lateness, Join time.Duration // p99
	Request, Transfer       time.Duration // p99
	Silence                 time.Duration // maximum
	Errors                  int           // negative: unlimited
}

// Judge checks the run against the limits and sets Broken.
func (r *Run) Judge(l Limits) {
	r.Broken = []string{}
	latency, transfers := r.Total.Latency, r.Total.Transfers
	if latency.Count == 0 { // every input may have caused a transfer
		latency = transfers
	}
	if r.Total.UnaskedTransfers.P99 > transfers.P99 {
		transfers = r.Total.UnaskedTransfers
	}
	for _, t := range []struct {
		what string
		is   botproto.Times
		most time.Duration
	}{
		{"latency", latency, l.Latency}, {"lateness", r.Total.Lateness, l.Lateness}, {"join", r.Total.Joins, l.Join},
		{"request", r.Total.Requests, l.Request}, {"transfer", transfers, l.Transfer},
	} {
		most := float64(t.most) / float64(time.Millisecond)
		switch {
		case t.most == 0:
		case t.is.Count == 0:
			r.Broken = append(r.Broken, t.what+": nothing was measured")
		case t.is.P99 > most:
			r.Broken = append(r.Broken, fmt.Sprintf("%s: %s ms (p99) exceeds %s", t.what, ms(t.is.P99), t.most))
		}
	}
	r.judgeSilence(l)
	if n := r.errors(); l.Errors >= 0 && n > l.Errors {
		r.Broken = append(r.Broken, fmt.Sprintf("errors: %d exceeds %d", n, l.Errors))
	}
	if r.Total.Joins.Count == 0 {
		r.Broken = append(r.Broken, "no bot joined a room")
	}
	r.Broken = append(r.Broken, r.keptOut()...)
}

// judgeSilence checks how long bots waited for responses. Percentiles would miss a frozen room: it sends no state
// that could be late, and waiting bots send no input.
func (r *Run) judgeSilence(l Limits) {
	longest := time.Duration(r.Total.Silence.Max * float64(time.Millisecond))
	exceeds := func(limit time.Duration) bool { return limit > 0 && longest > limit }
	share := min(1, r.Total.Silent/max(r.Total.Played, 1))
	switch {
	case exceeds(l.Silence):
		r.Broken = append(r.Broken, fmt.Sprintf("silence: %s ms (max) exceeds %s", ms(r.Total.Silence.Max), l.Silence))
	case share > 0.01 && (exceeds(l.Latency) || exceeds(l.Lateness)):
		r.Broken = append(r.Broken, fmt.Sprintf("silence: bots had no response for %.0f %% of the time; the latency and lag "+
			"thresholds allow 1 %%", 100*share))
	}
	if r.Waiting > 0 {
		r.Broken = append(r.Broken, fmt.Sprintf("%d of %d bots were waiting for a response when the test ended", r.Waiting, r.Players))
	}
}

func (r *Run) errors() int { return total(r.Errors) }

func total(counts map[string]int) (n int) {
	for _, times := range counts {
		n += times
	}
	return n
}

// byCount returns the texts, the most frequent first.
func byCount(counts map[string]int) []string {
	return slices.SortedFunc(maps.Keys(counts), func(a, b string) int {
		if counts[a] != counts[b] {
			return counts[b] - counts[a]
		}
		return strings.Compare(a, b)
	})
}

// troubles lists errors with their numbers, the most frequent first.
func (r *Run) troubles() []string {
	texts := byCount(r.Errors)
	for i, text := range texts {
		texts[i] = fmt.Sprintf("%d × %s", r.Errors[text], display.Printable(text))
	}
	return texts
}

// ms writes milliseconds with as many digits as matter.
func ms(v float64) string {
	switch {
	case v >= 100:
		return fmt.Sprintf("%.0f", v)
	case v >= 1:
		return fmt.Sprintf("%.1f", v)
	}
	return fmt.Sprintf("%.2f", v)
}
