package trend

import (
	"maps"
	"math"
	"slices"

	dto "github.com/prometheus/client_model/go"

	"github.com/limpet-games/limpet/directory"
)

// method is how a series is computed from the values of a metric with all labels.
type method int

const (
	total   method = iota // the sum of gauges
	highest               // the maximum of gauges
	rate                  // the increase of counters, per second
	p99                   // of a histogram's observations since the last sample
)

// series defines a measurement.
type series struct {
	name   string
	role   directory.Role // 0 means all nodes
	metric string
	label  [2]string // name and value, if only some of the metric's values count
	method method
	scale  float64
	sum    bool // a cluster's value is the sum of its nodes', and not their maximum
}

const host, gateway = directory.RoleHost, directory.RoleGateway

var all = [...]series{
	{name: "players", role: host, metric: "limpet_members_connected", scale: 1, sum: true},
	{name: "rooms", role: host, metric: "limpet_rooms", scale: 1, sum: true},
	{name: "inputs_per_second", role: host, metric: "limpet_room_events_total", label: [2]string{"type", "input"},
		method: rate, scale: 1, sum: true},
	{name: "errors_per_second", role: host, metric: "limpet_handler_errors_total", method: rate, scale: 1, sum: true},
	{name: "sent_bytes_per_second", role: host, metric: "limpet_room_sent_bytes_total", method: rate, scale: 1, sum: true},
	{name: "code_percent", role: host, metric: "limpet_room_code_seconds_total", method: rate, scale: 100, sum: true},
	{name: "lag_ms", role: host, metric: "limpet_room_lateness_seconds", method: p99, scale: 1000},
	{name: "unsaved_seconds", role: host, metric: "limpet_checkpoint_unsaved_seconds", method: highest, scale: 1},
	{name: "connections", role: gateway, metric: "limpet_gateway_connections", scale: 1, sum: true},
	{name: "people", role: gateway, metric: "limpet_gateway_players", scale: 1, sum: true},
	{name: "cpu_percent", metric: "limpet_capacity_used_ratio", label: [2]string{"resource", "cpu"}, scale: 100},
	{name: "memory_bytes", metric: "limpet_memory_used_bytes", scale: 1},
}

func (s *series) appliesTo(role directory.Role) bool { return s.role == 0 || s.role == role }

// reading is the state of a series' metric at one time.
type reading struct {
	value   float64             // for a histogram, the number of observations
	buckets map[float64]float64 // cumulative counts, by upper limit
}

func (s *series) read(families []*dto.MetricFamily) (r reading) {
	at := slices.IndexFunc(families, func(f *dto.MetricFamily) bool { return f.GetName() == s.metric })
	if at < 0 {
		return r
	}
	if s.method == p99 {
		r.buckets = map[float64]float64{}
	}
	selected := func(l *dto.LabelPair) bool { return l.GetName() == s.label[0] && l.GetValue() == s.label[1] }
	for _, m := range families[at].GetMetric() {
		switch {
		case s.label[0] != "" && !slices.ContainsFunc(m.GetLabel(), selected):
		case s.method == highest:
			r.value = max(r.value, m.GetGauge().GetValue())
		case s.method == p99:
			r.value += float64(m.GetHistogram().GetSampleCount())
			for _, b := range m.GetHistogram().GetBucket() {
				r.buckets[b.GetUpperBound()] += float64(b.GetCumulativeCount())
			}
		default:
			r.value += m.GetGauge().GetValue() + m.GetCounter().GetValue()
		}
	}
	return r
}

// value returns the series' value for the given seconds between two readings.
func (s *series) value(was, is reading, seconds float64) float64 {
	v := is.value
	switch s.method {
	case rate:
		v = max(0, is.value-was.value) / seconds
	case p99:
		v = quantile(0.99, was, is)
	}
	if v *= s.scale; math.IsNaN(v) || math.IsInf(v, 0) { // JSON has neither
		return 0
	}
	return v
}

// tick is the usual time between two observations of a room's lag, in seconds.
const tick = 0.05

// quantile interpolates within a bucket. It returns 0 without observations, and at most the last bucket's limit. A room
// that lags is observed less often than the others, so an observation counts for each tick that it has lasted.
func quantile(q float64, was, is reading) float64 {
	limits := slices.Sorted(maps.Keys(is.buckets))
	weights := make([]float64, len(limits))
	var low, below, sum float64
	for i, high := range limits {
		count := is.buckets[high] - was.buckets[high]
		weights[i] = (count - below) * max(1, low/tick)
		low, below, sum = high, count, sum+weights[i]
	}
	rank := q * (sum + (is.value-was.value-below)*max(1, low/tick))
	if rank <= 0 {
		return 0
	}
	low = 0
	for i, high := range limits {
		if weights[i] >= rank {
			return low + (high-low)*rank/weights[i]
		}
		low, rank = high, rank-weights[i]
	}
	return low
}
