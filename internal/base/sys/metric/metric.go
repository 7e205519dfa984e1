// Package metric creates counters that are exported from the start, with the value 0.
//
// Prometheus computes an increase only from a value that it has scraped. If a counter first appears with its first
// event, queries and alerts miss that event.
package metric

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/limpet-games/limpet/wire"
)

// Label is a counter label with its known values. Other values may be added later.
type Label struct {
	name   string
	values []string
}

// By returns a label. If no values are given, the caller must look up each counter immediately after creating them.
func By(name string, values ...string) Label { return Label{name, values} }

// Counters creates one counter for each combination of the labels' values.
func Counters(opts prometheus.CounterOpts, labels ...Label) *prometheus.CounterVec {
	names := make([]string, len(labels))
	for i, l := range labels {
		names[i] = l.name
	}
	v := prometheus.NewCounterVec(opts, names)
	begin(v, labels, nil)
	return v
}

// CountersIn is like Counters, and registers them unless reg is nil.
func CountersIn(reg prometheus.Registerer, opts prometheus.CounterOpts, labels ...Label) *prometheus.CounterVec {
	v := Counters(opts, labels...)
	if reg != nil {
		reg.MustRegister(v)
	}
	return v
}

func begin(v *prometheus.CounterVec, labels []Label, values []string) {
	if len(labels) == 0 {
		v.WithLabelValues(values...)
		return
	}
	for _, value := range labels[0].values {
		begin(v, labels[1:], append(values[:len(values):len(values)], value))
	}
}

// Codes returns the names of the wire codes in the range [from, below).
func Codes(from, below wire.Code) (names []string) {
	for c := from; c < below; c++ {
		if name := c.String(); name != "unknown" {
			names = append(names, name)
		}
	}
	return names
}

// KeysCurrent returns the gauge that reports whether a process uses its latest keys. It starts at 1.
func KeysCurrent(what string) prometheus.Gauge {
	g := prometheus.NewGauge(prometheus.GaugeOpts{Name: "limpet_keys_current",
		Help:        "1 if the latest keys are in use; 0 if loading them failed and the previous keys remain in use.",
		ConstLabels: prometheus.Labels{"keys": what}})
	g.Set(1)
	return g
}
