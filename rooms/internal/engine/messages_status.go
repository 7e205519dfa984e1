package engine

import (
	"maps"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/limpet-games/limpet/internal/base/sys/metric"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/engine/exchange"
)

// This file has the metrics of messages between rooms.

// newMessageCounters registers the counters, and returns a function that looks up those of a kind.
func newMessageCounters(f factory, kinds map[string]*rooms.Kind) func(kind string) exchange.Counters {
	all := f.counters("limpet_messages_total", "Messages between rooms, by kind and event: sent, failed, outbox_full, accepted, rejected.",
		metric.By("kind", slices.Collect(maps.Keys(kinds))...), metric.By("event"))
	return func(kind string) exchange.Counters {
		of := func(event string) prometheus.Counter { return all.WithLabelValues(kind, event) }
		return exchange.Counters{
			Sent: of("sent"), Failed: of("failed"), Overflow: of("outbox_full"), Accepted: of("accepted"), Rejected: of("rejected"),
		}
	}
}

// messageCollector sums up the live rooms' messages when the metrics are read.
type messageCollector struct {
	kinds map[string]*rooms.Kind
	table *roomTable
}

var messageDescs = [...]*prometheus.Desc{
	prometheus.NewDesc("limpet_messages_waiting", "Messages of live rooms that have no outcome yet, by the sender's kind.", []string{"kind"}, nil),
	prometheus.NewDesc("limpet_messages_senders", "Senders with unfinished exchanges with live rooms, by the target's kind.", []string{"kind"}, nil),
	prometheus.NewDesc("limpet_responses_deferred", "Deferred responses to requests and messages, by kind.", []string{"kind"}, nil),
	prometheus.NewDesc("limpet_messages_stalled_seconds",
		"Longest time that a room's messages to one target have made no progress, by the sender's kind.", []string{"kind"}, nil),
}

// Describe implements prometheus.Collector.
func (messageCollector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range messageDescs {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (c messageCollector) Collect(ch chan<- prometheus.Metric) {
	by := map[string]*[len(messageDescs)]float64{}
	for name := range c.kinds {
		by[name] = new([len(messageDescs)]float64)
	}
	for _, r := range c.table.all() {
		r.status.mu.Lock()
		if s, sum := r.status.messages, by[r.kind.Name]; s != nil {
			sum[0], sum[1], sum[2] = sum[0]+float64(s.Outbox), sum[1]+float64(s.Senders), sum[2]+float64(s.Deferred)
			if !s.StalledSince.IsZero() {
				sum[3] = max(sum[3], time.Since(s.StalledSince).Seconds())
			}
		}
		r.status.mu.Unlock()
	}
	for name, sum := range by {
		for i, d := range messageDescs {
			ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, sum[i], name)
		}
	}
}
