package link

import "github.com/prometheus/client_golang/prometheus"

type metrics struct {
	links, local                 prometheus.Gauge
	sent, received, writes       prometheus.Counter
	full, down, refused, unknown prometheus.Counter
}

func newMetrics(r prometheus.Registerer) metrics {
	counter := func(name, help string) prometheus.Counter {
		return prometheus.NewCounter(prometheus.CounterOpts{Name: "limpet_link_" + name, Help: help})
	}
	m := metrics{
		links:    prometheus.NewGauge(prometheus.GaugeOpts{Name: "limpet_link_links", Help: "Open links."}),
		local:    prometheus.NewGauge(prometheus.GaugeOpts{Name: "limpet_link_local_links", Help: "Open links that use shared memory."}),
		sent:     counter("sent_bytes_total", "Bytes written to links."),
		received: counter("received_bytes_total", "Bytes read from links."),
		writes:   counter("writes_total", "Write calls on links; each carries a batch."),
		full:     counter("full_total", "Messages rejected because a link's queue was full."),
		down:     counter("down_total", "Links closed."),
		refused:  counter("refused_total", "Inbound links rejected in the handshake."),
		unknown:  counter("unknown_total", "Messages received of a kind unknown to this build."),
	}
	if r != nil {
		r.MustRegister(m.links, m.local, m.sent, m.received, m.writes, m.full, m.down, m.refused, m.unknown)
	}
	return m
}

// count adds n to the gauges that include a link.
func (m *metrics) count(l *Link, n float64) {
	m.links.Add(n)
	if l.local {
		m.local.Add(n)
	}
}
