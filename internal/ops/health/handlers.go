package health

import (
	"maps"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/callstats"
)

const (
	callWindow   = time.Minute // errors older than this are ignored
	criticalRate = 0.9         // of errors
)

// handlerWatch finds the handlers that fail. Many games return errors for ordinary rejections, so errors are only a hint
// unless a handler has never worked, or works half as often as it usually does.
type handlerWatch struct {
	past []callSample // of callWindow, oldest first
	// usual holds the counts from before the window, also of the process's predecessors, except while a handler was failing.
	usual   callstats.Table
	failing map[api.Handler]bool
}

type callSample struct {
	at    time.Time
	calls callstats.Table
}

func (w *handlerWatch) add(now time.Time, calls []api.Calls) {
	if w.past == nil {
		w.past = []callSample{{at: now}}
	}
	for len(w.past) > 1 && now.Sub(w.past[1].at) >= callWindow {
		w.learn(w.usual, w.past[1].calls.Since(w.past[0].calls))
		w.past = w.past[1:]
	}
	w.past = append(w.past, callSample{now, callstats.NewTable(calls)})
}

// learn adds counts to usual, except for the handlers that are failing or have yet to work.
func (w *handlerWatch) learn(usual, counts callstats.Table) {
	ever := w.past[len(w.past)-1].calls.Untyped()
	for h, c := range counts {
		if all := ever[callstats.Untyped(h)]; !w.failing[h] && all.Errors < all.Calls {
			usual.Add(c)
		}
	}
}

// recent returns the counts of the window.
func (w *handlerWatch) recent() callstats.Table {
	return w.past[len(w.past)-1].calls.Since(w.past[0].calls)
}

// problems returns the failing handlers, and a hint at the errors of the others.
func (w *handlerWatch) problems(node string) (found []api.Problem) {
	ever, usual := w.past[len(w.past)-1].calls.Untyped(), w.usual
	fail, hint := HandlersFail.On(node, ""), HandlerErrors.On(node, "")
	details := map[*api.Problem][]string{}
	w.failing = map[api.Handler]bool{}
	for _, c := range w.recent().Sorted() {
		if c.Errors == 0 {
			break
		}
		p, was := &hint, usual[c.Handler]
		worse := c.Errors >= callstats.MinErrors && callstats.Rose(was, c) && callstats.Halved(was.ErrorRate(), c)
		if worse || callstats.NeverWorks(ever[callstats.Untyped(c.Handler)]) && was.ErrorRate() < criticalRate {
			if p, w.failing[c.Handler] = &fail, true; c.ErrorRate() >= criticalRate {
				p.Severity = api.Critical
			}
		}
		if p.Count, p.Of = p.Count+int(c.Errors), p.Of+int(c.Calls); c.Kind != "" {
			p.Kinds = withName(p.Kinds, c.Kind)
		}
		details[p] = append(details[p], callstats.Describe(c))
	}
	for _, p := range []*api.Problem{&fail, &hint} {
		if p.Detail = firstOf(details[p]); p.Count > 0 {
			found = append(found, *p)
		}
	}
	return found
}

// nameSlowest adds to the problems of slow code which handler is slow.
func (w *handlerWatch) nameSlowest(found []api.Problem) {
	explained := hasCode(found, CodeSlow.Code) || hasCode(found, StateLarge.Code) || hasCode(found, HostBusy.Code)
	for i := range found {
		switch p := &found[i]; {
		case p.Code == CodeSlow.Code, p.Code == RoomHot.Code, p.Code == RoomsStuck.Code, p.Code == RoomsLate.Code && !explained:
			p.Detail = strings.TrimPrefix(p.Detail+w.recent().Slowest(p.Kinds...), "; ")
		}
	}
}

// baseline returns the usual counts, including those of the window, for the next process.
func (w *handlerWatch) baseline() (all []api.Calls) {
	usual := maps.Clone(w.usual)
	w.learn(usual, w.recent())
	for _, c := range usual {
		if c.Calls > 0 {
			all = append(all, api.Calls{Handler: c.Handler, Calls: c.Calls, Errors: c.Errors})
		}
	}
	return all
}
