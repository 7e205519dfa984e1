package tasks

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/limpet-games/limpet/internal/base/sys/metric"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/task"
)

// taskMetrics count task attempts.
type taskMetrics struct {
	runs *prometheus.CounterVec
	took *prometheus.HistogramVec
}

func newTaskMetrics(reg prometheus.Registerer, kinds map[string]*rooms.Kind) *taskMetrics {
	f := promauto.With(reg)
	m := &taskMetrics{
		runs: metric.CountersIn(reg, prometheus.CounterOpts{
			Name: "limpet_task_runs_total", Help: "Task attempts, by result: done, failed (permanently) or again (will be retried).",
		}, metric.By("kind"), metric.By("task"), metric.By("result")),
		took: f.NewHistogramVec(prometheus.HistogramOpts{
			Name: "limpet_task_seconds", Help: "Duration of task attempts.", Buckets: prometheus.ExponentialBuckets(0.001, 2, 16),
		}, []string{"kind"}),
	}
	for kind, k := range kinds {
		for task := range k.Tasks {
			for _, result := range []string{"done", "failed", "again"} {
				m.runs.WithLabelValues(kind, task, result)
			}
		}
	}
	return m
}

func (m *taskMetrics) ran(name taskName, o task.Outcome, began time.Time) {
	result := "done"
	if o.Failed != nil {
		result = "failed"
	} else if o.Err != nil {
		result = "again"
	}
	m.runs.WithLabelValues(name.kind, name.task, result).Inc()
	m.took.WithLabelValues(name.kind).Observe(time.Since(began).Seconds())
}
