package health

import (
	"slices"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/limpet-games/limpet/internal/ops/api"
)

func TestRecoveredRollbackIsNoLostData(t *testing.T) {
	for recovered, want := range map[float64]*Condition{0: StoreLostData, 1: StoreRolledBack} {
		metrics := prometheus.NewRegistry()
		losses := prometheus.NewCounter(prometheus.CounterOpts{Name: "limpet_host_store_losses_total"})
		recoveries := prometheus.NewCounter(prometheus.CounterOpts{Name: "limpet_host_store_recoveries_total"})
		metrics.MustRegister(losses, recoveries)
		m, l, began := meter{from: metrics}, Findings{node: "host-1"}, time.Now()
		m.check(&l, began)
		losses.Inc()
		recoveries.Add(recovered)
		m.check(&l, began.Add(sampleInterval))
		if len(l.found) != 1 || l.found[0].Code != want.Code {
			t.Errorf("found %+v, want only %s", l.found, want.Code)
		}
	}
}

func TestRestoreEndsTheProblemsOfTheLoss(t *testing.T) {
	metrics := prometheus.NewRegistry()
	losses := prometheus.NewCounterVec(prometheus.CounterOpts{Name: "limpet_host_store_losses_total"}, []string{"lost"})
	metrics.MustRegister(losses)
	m, now := meter{from: metrics}, time.Now()
	check := func(restored time.Time, want ...*Condition) {
		t.Helper()
		l := Findings{node: "host-1", Restored: restored}
		now = now.Add(sampleInterval)
		m.check(&l, now)
		CheckBackups(&l, &api.Backups{Remote: &api.RemoteBackups{Host: "host-1", OtherServer: true}})
		got := append(l.found, l.hints...)
		if !slices.EqualFunc(got, want, func(p api.Problem, c *Condition) bool { return p.Code == c.Code }) {
			t.Errorf("found %+v, want %d others", got, len(want))
		}
	}
	check(time.Time{}, BucketOfOtherStore)
	losses.WithLabelValues("everything").Inc()
	check(time.Time{}, StoreLostData, BucketOfOtherStore)
	check(now, StoreRestored)
	check(now.Add(-time.Minute), BucketOfOtherStore, StoreRestored)
	losses.WithLabelValues("last_writes").Inc()
	check(now, StoreLostData, StoreRestored)
}
