package save

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/limpet-games/limpet/internal/base/sys/metric"
)

// metrics are those of a host's saves.
type metrics struct {
	appendTook, appendRooms prometheus.Observer
	appendFails             prometheus.Counter

	size, age                    *prometheus.HistogramVec
	scheduled, refused, degraded *prometheus.CounterVec
	paused                       *prometheus.GaugeVec
}

// kindMetrics are the metrics of one kind.
type kindMetrics struct {
	scheduled         [reasons]prometheus.Counter
	size, age         prometheus.Observer
	refused, degraded prometheus.Counter
	paused            prometheus.Gauge
}

func newMetrics(reg prometheus.Registerer, budget func() Budget) *metrics {
	f := promauto.With(reg)
	f.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "limpet_checkpoint_budget_ratio",
		Help: "Share of the checkpoints that no player waits for which this host can afford: 1 when idle, and 0.25 at full load.",
	}, func() float64 { return float64(budget()) })
	byKind := []string{"kind"}
	return &metrics{
		appendTook: f.NewHistogram(prometheus.HistogramOpts{
			Name: "limpet_journal_append_seconds", Help: "Duration of journal append calls.",
			Buckets: prometheus.ExponentialBuckets(0.0001, 2, 15),
		}),
		appendRooms: f.NewHistogram(prometheus.HistogramOpts{
			Name: "limpet_journal_append_rooms", Help: "Rooms per journal append call.",
			Buckets: prometheus.ExponentialBuckets(1, 2, 10),
		}),
		appendFails: f.NewCounter(prometheus.CounterOpts{
			Name: "limpet_journal_append_failures_total", Help: "Journal append calls that got no response from the store.",
		}),
		size: f.NewHistogramVec(prometheus.HistogramOpts{
			Name: "limpet_checkpoint_size_bytes", Help: "Stored size of checkpoints.",
			Buckets: prometheus.ExponentialBuckets(64, 4, 11),
		}, byKind),
		age: f.NewHistogramVec(prometheus.HistogramOpts{
			Name: "limpet_checkpoint_age_seconds", Help: "Age of the oldest change in a checkpoint when it was stored.",
			Buckets: prometheus.ExponentialBuckets(0.01, 2, 14),
		}, byKind),
		scheduled: metric.CountersIn(reg, prometheus.CounterOpts{
			Name: "limpet_checkpoint_scheduled_total", Help: "Checkpoints of running rooms, by kind and reason.",
		}, metric.By("kind"), metric.By("reason")),
		refused: metric.CountersIn(reg, prometheus.CounterOpts{
			Name: "limpet_checkpoint_refused_total", Help: "Checkpoints that could not be encoded or were rejected by the store.",
		}, metric.By("kind")),
		degraded: metric.CountersIn(reg, prometheus.CounterOpts{
			Name: "limpet_journal_degraded_total", Help: "Times a room continued without its journal.",
		}, metric.By("kind")),
		paused: f.NewGaugeVec(prometheus.GaugeOpts{
			Name: "limpet_journal_frozen_rooms", Help: "Rooms paused by journal lag.",
		}, byKind),
	}
}

// of returns the metrics of a kind, which are reported from then on.
func (m *metrics) of(kind string) kindMetrics {
	k := kindMetrics{
		size: m.size.WithLabelValues(kind), age: m.age.WithLabelValues(kind),
		refused: m.refused.WithLabelValues(kind), degraded: m.degraded.WithLabelValues(kind),
		paused: m.paused.WithLabelValues(kind),
	}
	for why := noReason + 1; why < reasons; why++ {
		k.scheduled[why] = m.scheduled.WithLabelValues(kind, why.String())
	}
	return k
}

// appended counts a call of the appender.
func (m *metrics) appended(rooms int, took time.Duration, err error) {
	if err != nil {
		m.appendFails.Inc()
		return
	}
	m.appendTook.Observe(took.Seconds())
	m.appendRooms.Observe(float64(rooms))
}
