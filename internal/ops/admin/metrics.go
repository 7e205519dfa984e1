package admin

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"
	"google.golang.org/protobuf/proto"
)

// metricsTimeout is half of Prometheus's default for a scrape.
const metricsTimeout = 5 * time.Second

// nodeMetrics returns a node's metric families as protocol buffers, because JSON has no NaN.
var nodeMetrics = readCall("metrics", func(s *server, _ context.Context, _ none) ([][]byte, error) {
	families, err := s.Metrics.Gather()
	if err != nil {
		return nil, err
	}
	encoded := make([][]byte, len(families))
	for i, f := range families {
		if encoded[i], err = proto.Marshal(f); err != nil {
			return nil, err
		}
	}
	return encoded, nil
})

func (s *server) serveAllMetrics() {
	s.Ops.Handle("GET /metrics/all", promhttp.HandlerFor(prometheus.GathererFunc(s.gatherAll), promhttp.HandlerOpts{MaxRequestsInFlight: 2}))
}

// gatherAll returns the metrics of all nodes as if each had been scraped: with its name in the label "instance", and with
// the metric "up". So the same alerts and dashboards apply.
func (s *server) gatherAll() ([]*dto.MetricFamily, error) {
	ctx, cancel := context.WithTimeout(context.Background(), metricsTimeout)
	defer cancel()
	all, up := mergedMetrics{}, map[string]float64{}
	for _, gone := range slices.Concat(s.Cluster.Members.Lost(), s.Cluster.Members.Died()) {
		up[gone.ID.Name()] = 0
	}
	for _, r := range atAll(ctx, s, nodeMetrics, s.nodes(), nil) {
		switch name := r.Node.ID.Name(); {
		case up[name] == 1: // a restarted node and its predecessor can both be in the view
		case r.Err != nil:
			up[name] = 0
		default:
			up[name] = 1
			for _, encoded := range r.Value.V {
				f := new(dto.MetricFamily)
				if err := proto.Unmarshal(encoded, f); err != nil {
					return nil, err
				}
				all.add(name, f)
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(up)) {
		all.add(name, &dto.MetricFamily{Name: new("up"), Help: new("1 if the node has returned its metrics, else 0."),
			Type: dto.MetricType_GAUGE.Enum(), Metric: []*dto.Metric{{Gauge: &dto.Gauge{Value: new(up[name])}}}})
	}
	return slices.SortedFunc(maps.Values(all), func(a, b *dto.MetricFamily) int { return cmp.Compare(a.GetName(), b.GetName()) }), nil
}

// mergedMetrics holds families by name. Unlike prometheus.Gatherers, it accepts help texts that differ between builds.
type mergedMetrics map[string]*dto.MetricFamily

func (all mergedMetrics) add(node string, f *dto.MetricFamily) {
	for _, m := range f.Metric {
		for _, l := range m.Label {
			if l.GetName() == "instance" { // a game's own label is renamed as by Prometheus
				l.Name = new("exported_instance")
			}
		}
		m.Label = append(m.Label, &dto.LabelPair{Name: new("instance"), Value: &node})
	}
	// A name has only one type. If a rollout changes it, the first node's counts.
	if first := all[f.GetName()]; first == nil {
		all[f.GetName()] = f
	} else if first.GetType() == f.GetType() {
		first.Metric = append(first.Metric, f.Metric...)
	}
}
