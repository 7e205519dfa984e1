package engine

import (
	"cmp"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/save/recentwrites"
	"github.com/limpet-games/limpet/snapshot"
)

func TestOnlyShortRollbacksCountAsRecoveries(t *testing.T) {
	for name, tc := range map[string]struct {
		lost    time.Duration
		evicted bool
		want    float64
		label   string
	}{
		"short":          {lost: 3 * time.Second, want: 1},
		"long":           {lost: recentwrites.Window + 2*time.Second, label: "old_writes"},
		"writes evicted": {lost: 3 * time.Second, evicted: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				mem := newMemStore()
				v, reg := newView(mem), prometheus.NewRegistry()
				cfg := testConfig(v, "a#1", []rooms.Kind{tallyKind()})
				cfg.Metrics = reg
				h := startWith(t, v, cfg)
				evict := func() {
					h.claims.Recent.AddCheckpoint(snapshot.SaveRequest{Data: make([]byte, recentwrites.MaxBytes)})
				}
				evict() // too long ago to matter
				time.Sleep(2 * recentwrites.Window)
				back := mem.image()
				time.Sleep(tc.lost)
				if tc.evicted {
					evict()
				}
				back()
				time.Sleep(2 * time.Second)
				losses := counted(t, reg, "limpet_host_store_losses_total", cmp.Or(tc.label, "last_writes"))
				if waits := h.Health.Loss.Check() != nil; waits != (tc.label != "") {
					t.Errorf("rooms wait for a restore: %t", waits)
				}
				if got := counted(t, reg, "limpet_host_store_recoveries_total", ""); losses != 1 || got != tc.want {
					t.Errorf("%v losses and %v recoveries, want 1 and %v", losses, got, tc.want)
				}
			})
		})
	}
}

// counted returns the value of a counter that has one label, or none.
func counted(t *testing.T, from prometheus.Gatherer, name, label string) float64 {
	t.Helper()
	families, err := from.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if f.GetName() == name && (label == "" || m.GetLabel()[0].GetValue() == label) {
				return m.GetCounter().GetValue()
			}
		}
	}
	t.Fatalf("there is no counter %s %s", name, label)
	return 0
}
