package callstats

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/limpet-games/limpet/internal/ops/api"
)

// Table holds counts by handler.
type Table map[api.Handler]api.Calls

// NewTable returns a table of the given counts.
func NewTable(all []api.Calls) Table {
	t := Table{}
	for _, c := range all {
		t.Add(c)
	}
	return t
}

// Add adds to the counts of c's handler.
func (t Table) Add(c api.Calls) { t[c.Handler] = c.Plus(t[c.Handler]) }

// Since returns what t has counted since an earlier reading.
func (t Table) Since(was Table) Table {
	recent := Table{}
	for h, c := range t {
		recent[h] = c.Since(was[h])
	}
	return recent
}

// Untyped adds up the types of each handler. HTTP routes stay apart.
func (t Table) Untyped() Table {
	sums := Table{}
	for _, c := range t.Sorted() {
		c.Handler = Untyped(c.Handler)
		sums.Add(c)
	}
	return sums
}

// Untyped returns the key of h in the result of [Table.Untyped].
func Untyped(h api.Handler) api.Handler {
	if h.Kind != "" {
		h.Type = ""
	}
	return h
}

// Sorted returns the counts, the most errors first.
func (t Table) Sorted() []api.Calls {
	return slices.SortedFunc(maps.Values(t), func(a, b api.Calls) int {
		return cmp.Or(cmp.Compare(b.Errors, a.Errors), cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name), cmp.Compare(a.Type, b.Type))
	})
}

// Slowest returns a clause that names the handler in which most of the time was spent, if that was at least a second, or
// "". If kinds are given, only they count.
func (t Table) Slowest(kinds ...string) string {
	var most api.Calls
	var sum float64
	for _, c := range t {
		if len(kinds) == 0 || slices.Contains(kinds, c.Kind) {
			if sum += c.Seconds; c.Seconds > most.Seconds {
				most = c
			}
		}
	}
	if most.Seconds < 1 || most.Seconds <= sum/2 {
		return ""
	}
	return "; the game's code spends most of its time in " + most.String()
}

// MinErrors is the number of errors from which a handler is judged.
const MinErrors = 10

// NeverWorks reports whether all calls have failed, and enough of them to tell.
func NeverWorks(c api.Calls) bool { return c.Errors >= MinErrors && c.Errors == c.Calls }

// Rose reports whether the error rate is above the usual one by more than chance explains: by three standard errors.
func Rose(usual, now api.Calls) bool {
	if usual.Calls == 0 || now.Calls == 0 {
		return false
	}
	p := usual.Plus(now).ErrorRate()
	return now.ErrorRate()-usual.ErrorRate() > 3*math.Sqrt(p*(1-p)*(1/float64(usual.Calls)+1/float64(now.Calls)))
}

// Halved reports whether fewer than half as many calls work as at the usual error rate.
func Halved(usual float64, now api.Calls) bool { return 1-now.ErrorRate() < (1-usual)/2 }

// Describe says how often a handler has failed, and why. The text is quoted, because a player may have written it.
func Describe(c api.Calls) string {
	return fmt.Sprintf("%s failed in %d of %d calls, most often with %q", c.Handler, c.Errors, c.Calls, c.Text)
}
