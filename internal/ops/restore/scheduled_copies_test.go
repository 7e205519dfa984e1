package restore

import (
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
)

func TestScheduledCopiesServeOnlyTimesBeforeTheUpgrade(t *testing.T) {
	upgrade, kinds := time.Date(2030, 1, 2, 0, 0, 0, 0, time.UTC), map[string]float64{"hero": 0}
	deploys := []api.Change{{Time: upgrade, KeepSeconds: kinds}, {Time: upgrade.Add(-48 * time.Hour), KeepSeconds: kinds, CopySeconds: 3600}}
	for offset, want := range map[time.Duration]time.Duration{time.Minute: 0, -time.Minute: time.Hour, -72 * time.Hour: 0} {
		if got := scheduleAt(deploys, "hero", upgrade.Add(offset)); got != want {
			t.Errorf("%v after the upgrade, the interval is %v, want %v", offset, got, want)
		}
	}
}
