package engine

import (
	"cmp"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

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
				h := start(t, mem, "a#1", tallyKind())
				evict := func() {
					h.claims.recentWrites.AddCheckpoint(snapshot.SaveRequest{Data: make([]byte, recentwrites.MaxBytes)})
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
				losses := testutil.ToFloat64(h.metrics.storeLosses.WithLabelValues(cmp.Or(tc.label, "last_writes")))
				if waits := h.Health.CheckLoss() != nil; waits != (tc.label != "") {
					t.Errorf("rooms wait for a restore: %t", waits)
				}
				if got := testutil.ToFloat64(h.metrics.storeRecoveries); losses != 1 || got != tc.want {
					t.Errorf("%v losses and %v recoveries, want 1 and %v", losses, got, tc.want)
				}
			})
		})
	}
}
