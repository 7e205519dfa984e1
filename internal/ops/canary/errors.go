package canary

import (
	"errors"
	"fmt"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/callstats"
)

// Many games return errors for ordinary rejections, and how many depends on who plays. So a handler that has failed
// before gets a wide margin, and one that never has a narrow one.
const (
	errorFactor, errorMargin = 2, 0.2
	newErrorRate             = 0.01
	minErrors                = 5
)

// checkErrors compares what the canary's handlers have returned since its program started.
func (t *Trial) checkErrors(own *api.Vitals, others map[string]*api.Vitals) error {
	// A failure of a service that began shortly before the rollout, or during it, shows only in the recent counts.
	usual, lately, meanwhile := callstats.Table{}, callstats.Table{}, callstats.Table{}
	if b := t.baseline; b.Later != nil {
		usual = callstats.NewTable(b.Later.Calls)
		lately = usual.Since(callsOf(b.Earlier))
	}
	for name, v := range others {
		for _, c := range callsOf(v) {
			usual.Add(c)
		}
		for _, c := range callsOf(v).Since(callsOf(t.first.others[name])) {
			meanwhile.Add(c)
		}
	}
	now := callsOf(own)
	for _, c := range now.Sorted() {
		h := c.Handler
		if rate, is := worseThan(c, usual[h], lately[h], meanwhile[h]); is {
			return fmt.Errorf("%s (before: %.0f%%)", callstats.Describe(c), 100*rate)
		}
	}
	usual, lately, meanwhile = usual.Untyped(), lately.Untyped(), meanwhile.Untyped()
	for _, c := range now.Untyped().Sorted() {
		h := c.Handler
		if usual[h].Errors == 0 && t.periods >= badPeriods && callstats.NeverWorks(c) { // also without a reference
			return errors.New(callstats.Describe(c))
		}
		bad := invalid(c)
		if rate, is := worseThan(bad, invalid(usual[h]), invalid(lately[h]), invalid(meanwhile[h])); is && bad.ErrorRate() > errorMargin {
			return fmt.Errorf("rooms of kind %s cannot decode %d of %d %ss (before: %.0f%%): connected clients may use types that "+
				"the build has changed", h.Kind, bad.Errors, bad.Calls, h.Name, 100*rate)
		}
	}
	return nil
}

func callsOf(v *api.Vitals) callstats.Table {
	if v == nil {
		return callstats.Table{}
	}
	return callstats.NewTable(v.Calls)
}

// invalid returns counts in which invalid data takes the place of errors.
func invalid(c api.Calls) api.Calls { return api.Calls{Calls: c.Calls + c.Invalid, Errors: c.Invalid} }

// worseThan reports whether a handler fails more often than usual, and than recently. It returns the highest of those rates.
func worseThan(now, usual api.Calls, recent ...api.Calls) (rate float64, is bool) {
	rate = usual.ErrorRate()
	for _, c := range recent {
		if c.Errors >= minErrors {
			rate = max(rate, c.ErrorRate())
		}
	}
	switch {
	case now.Errors < minErrors || !callstats.Rose(usual, now):
		return rate, false
	case usual.Errors == 0:
		return rate, now.ErrorRate() >= newErrorRate
	}
	return rate, now.ErrorRate() > rate*errorFactor+errorMargin || callstats.Halved(rate, now)
}
