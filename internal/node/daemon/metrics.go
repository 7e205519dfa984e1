package daemon

import (
	"regexp"
	"runtime"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/limpet-games/limpet/internal/base/sys/metric"
	"github.com/limpet-games/limpet/internal/base/sys/version"
)

// NewRegistry returns a metrics registry with the Go runtime and process collectors, and limpet_build_info.
func NewRegistry(program string) *metric.Registry {
	reg := metric.NewRegistry()
	build := prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "limpet_build_info",
		Help: "Always 1, labeled with the program, its version and the Go version.",
		ConstLabels: prometheus.Labels{
			"program": program, "version": version.Program(), "go": runtime.Version(),
		},
	})
	build.Set(1)
	reg.MustRegister(
		collectors.NewGoCollector(collectors.WithGoCollectorRuntimeMetrics(collectors.GoRuntimeMetricsRule{
			// The CPU time of garbage collection, the share spent in mark assists, and the live heap.
			Matcher: regexp.MustCompile(`^/(cpu/classes/gc/(total|mark/assist):cpu-seconds|gc/heap/live:bytes)$`),
		})),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
		build,
	)
	return reg
}
