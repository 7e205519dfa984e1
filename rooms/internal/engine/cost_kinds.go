package engine

import (
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// kindCost holds the cost counters of a kind. They are integers because a Prometheus counter needs a compare-and-swap
// loop to add a fraction.
type kindCost struct {
	busy, code atomic.Int64 // nanoseconds
	sent       atomic.Uint64
}

func (k *kindCost) add(busy, code time.Duration, sent uint64) {
	k.busy.Add(int64(busy))
	if code > 0 {
		k.code.Add(int64(code))
	}
	if sent > 0 {
		k.sent.Add(sent)
	}
}

// costCollector exports the costs by kind.
type costCollector struct {
	kinds map[string]*kindMetrics
	table *roomTable
}

var (
	descBusy = prometheus.NewDesc("limpet_room_busy_seconds_total",
		"Elapsed time that rooms spent in the game's code and on encoding and sending, by kind.", []string{"kind"}, nil)
	descCode = prometheus.NewDesc("limpet_room_code_seconds_total",
		"Elapsed time that rooms spent in the game's code, by kind.", []string{"kind"}, nil)
	descSent = prometheus.NewDesc("limpet_room_sent_bytes_total", "Bytes that rooms sent to clients, by kind. A broadcast counts for each recipient.",
		[]string{"kind"}, nil)
	descStateSize = prometheus.NewDesc("limpet_room_state_size_bytes",
		"Uncompressed size of the last checkpoints of all live rooms, by kind.", []string{"kind"}, nil)
)

// Describe implements prometheus.Collector.
func (c costCollector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{descBusy, descCode, descSent, descStateSize} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (c costCollector) Collect(ch chan<- prometheus.Metric) {
	sizes := map[string]int{}
	for _, r := range c.table.all() {
		r.status.mu.Lock()
		sizes[r.kind.Name] += int(r.status.bytes)
		r.status.mu.Unlock()
	}
	for name, k := range c.kinds {
		ch <- prometheus.MustNewConstMetric(descBusy, prometheus.CounterValue, time.Duration(k.cost.busy.Load()).Seconds(), name)
		ch <- prometheus.MustNewConstMetric(descCode, prometheus.CounterValue, time.Duration(k.cost.code.Load()).Seconds(), name)
		ch <- prometheus.MustNewConstMetric(descSent, prometheus.CounterValue, float64(k.cost.sent.Load()), name)
		ch <- prometheus.MustNewConstMetric(descStateSize, prometheus.GaugeValue, float64(sizes[name]), name)
	}
}
