package gatewayd

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

func TestOutdatedClientsAreNotLostByARestart(t *testing.T) {
	registry, closes := prometheus.NewRegistry(), prometheus.NewCounterVec(prometheus.CounterOpts{Name: "closes"}, []string{"code"})
	registry.MustRegister(closes)
	for code, n := range map[string]float64{"1000": 1, "outdated": 20, "1006": 300} {
		closes.WithLabelValues(code).Add(n)
	}
	if got := (&restarter{closes: registry}).closedByPlayers(); got != 21 {
		t.Errorf("%d connections are accounted for, want 21", got)
	}
}
