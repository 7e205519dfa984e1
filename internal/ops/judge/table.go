package judge

import (
	"cmp"
	"maps"
	"slices"

	"github.com/limpet-games/limpet/internal/base/callstats"
)

// Table holds counts by topic.
type Table map[callstats.Topic]callstats.Count

// NewTable returns the sum of lists of counts.
func NewTable(lists ...[]callstats.Count) Table {
	t := Table{}
	for _, list := range lists {
		for _, c := range list {
			t.add(c)
		}
	}
	return t
}

func (t Table) add(c callstats.Count) { t[c.Topic] = sum(c, t[c.Topic], 1) }

// sum returns a plus sign times b.
func sum(a, b callstats.Count, sign int64) callstats.Count {
	a.Events += sign * b.Events
	a.Repeats += sign * b.Repeats
	a.Others += sign * b.Others
	a.Text = cmp.Or(a.Text, b.Text)
	return a
}

// Since returns what t has counted since an earlier reading. A counter that has restarted counts in full.
func (t Table) Since(was Table) Table {
	recent := maps.Clone(t)
	for topic, c := range t {
		if more := sum(c, was[topic], -1); min(more.Events, more.Repeats, more.Others) >= 0 {
			recent[topic] = more
		}
	}
	return recent
}

// Sorted returns the counts, the most events first.
func (t Table) Sorted() []callstats.Count {
	return slices.SortedFunc(maps.Values(t), func(a, b callstats.Count) int {
		return cmp.Or(cmp.Compare(b.Events, a.Events), cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Event, b.Event), cmp.Compare(a.Of, b.Of))
	})
}
