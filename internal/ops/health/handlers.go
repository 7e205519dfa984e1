package health

import (
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/base/callstats"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/judge"
)

const (
	criticalShare = 0.9                               // of a handler's calls that fail
	callSamples   = int(time.Minute / sampleInterval) // over which the slowest handler is found
)

// handlerWatch turns the findings of package judge into problems.
type handlerWatch struct {
	*judge.Watch
	began time.Time           // the first sample
	calls [][]callstats.Calls // the last callSamples, oldest first
}

func (w *handlerWatch) add(now time.Time, stats *callstats.Stats) {
	if w.Watch == nil {
		w.Watch = judge.NewWatch(judge.NewTable(stats.Inherited))
		w.began, w.calls = now, [][]callstats.Calls{nil}
	}
	w.calls = append(w.calls[max(0, len(w.calls)-callSamples):], stats.Read())
	w.Add(now.Sub(w.began), stats.Counts())
}

// problems returns the findings, and hints at the errors and the undecodable data that are none.
func (w *handlerWatch) problems(node string) (found []api.Problem) {
	details := map[string][]string{}
	report := func(condition *Condition, s api.Severity, c callstats.Count, text string) {
		if !hasCode(found, condition.Code) {
			found = append(found, condition.On(node, ""))
		}
		p := &found[slices.IndexFunc(found, func(p api.Problem) bool { return p.Code == condition.Code })]
		if urgency(s) < urgency(p.Severity) {
			p.Severity = s
		}
		if p.Counts != "" {
			p.Count, p.Of = p.Count+int(c.Events), p.Of+int(c.Events+c.Others)
		}
		if c.Kind != "" {
			p.Kinds = withName(p.Kinds, c.Kind)
		}
		details[p.Code] = append(details[p.Code], text)
		p.Detail = firstOf(details[p.Code])
	}
	recent := w.Recent()
	for _, f := range w.Judge() {
		condition, severity := classify(recent[f.Topic])
		report(condition, severity, recent[f.Topic], f.Text)
		delete(recent, f.Topic)
	}
	for _, c := range recent.Sorted() {
		if condition := hints[c.Event]; condition != nil && c.Events > 0 {
			report(condition, api.Hint, c, judge.Describe(c, callstats.Count{}))
		}
	}
	return found
}

// hints has the events that are worth knowing in any number.
var hints = map[callstats.EventType]*Condition{callstats.Errors: HandlerErrors, callstats.Undecodable: InputsUndecodable}

// classify returns how the finding about a count is reported.
func classify(c callstats.Count) (*Condition, api.Severity) {
	switch {
	case c.Event == callstats.Undecodable:
		return InputsUndecodable, api.Warning
	case c.Share() >= criticalShare:
		return HandlersFail, api.Critical
	}
	return HandlersFail, api.Warning
}

// nameSlowest adds to the problems of slow code which handler is slow.
func (w *handlerWatch) nameSlowest(found []api.Problem) {
	explained := hasCode(found, CodeSlow.Code) || hasCode(found, StateLarge.Code) || hasCode(found, HostBusy.Code)
	for i := range found {
		switch p := &found[i]; {
		case p.Code == CodeSlow.Code, p.Code == RoomHot.Code, p.Code == RoomsStuck.Code, p.Code == RoomsLate.Code && !explained:
			p.Detail = strings.TrimPrefix(p.Detail+callstats.Slowest(w.calls[0], w.calls[len(w.calls)-1], p.Kinds...), "; ")
		}
	}
}
