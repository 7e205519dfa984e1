package metric

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

func TestSubsetAsksItsCollectorsAlone(t *testing.T) {
	r := NewRegistry()
	r.MustRegister(prometheus.NewGauge(prometheus.GaugeOpts{Name: "early"}),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "early_and_dear"}, func() float64 {
			t.Error("a collector was asked that is not in the subset")
			return 0
		}))
	some := r.Subset("early", "late")
	r.MustRegister(prometheus.NewGauge(prometheus.GaugeOpts{Name: "late"}))
	got, err := some.Gather()
	if err != nil || len(got) != 2 || got[0].GetName() != "early" || got[1].GetName() != "late" {
		t.Errorf("gathered %v, %v", got, err)
	}
}
