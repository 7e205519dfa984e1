package engine

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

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
	f := factory{reg}
	m := &taskMetrics{
		runs: f.counters("limpet_task_runs_total", "Task attempts, by result: done, failed (permanently) or again (will"+
			" be retried).",
			metric.By("kind"), metric.By("task"), metric.By("result")),
		took: f.histogram("limpet_task_seconds", "Duration of task attempts.", prometheus.ExponentialBuckets(0.001, 2, 16)),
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
