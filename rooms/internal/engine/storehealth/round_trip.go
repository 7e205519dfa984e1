package storehealth

import (
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

// roundTrips publishes the median duration of the latest heartbeats. Unlike a mean, it ignores stalls of this process.
type roundTrips struct {
	gauge prometheus.Gauge
	last  [9]time.Duration // a ring
	next  int
}

func newRoundTrips(reg prometheus.Registerer) roundTrips {
	g := promauto.With(reg).NewGauge(prometheus.GaugeOpts{Name: "limpet_store_round_trip_seconds",
		Help: "Median duration of this host's latest heartbeats to the store, including those that timed out."})
	return roundTrips{gauge: g}
}

func (t *roundTrips) add(d time.Duration) (median time.Duration) {
	t.last[t.next], t.next = d, (t.next+1)%len(t.last)
	sorted := t.last
	slices.Sort(sorted[:])
	median = sorted[len(sorted)/2]
	t.gauge.Set(median.Seconds())
	return median
}
