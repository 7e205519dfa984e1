package retention

import (
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/engine/lease"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

func TestForecast(t *testing.T) {
	f, now := Forecast{Running: map[string]time.Duration{"forever": 0, "hour": time.Hour}}, time.Now()
	for _, tc := range []struct {
		kind            string
		keep, unused    time.Duration
		sooner, overdue bool
	}{
		{"forever", time.Hour, 2 * time.Hour, true, true},
		{"forever", time.Hour, time.Minute, true, false},
		{"hour", time.Minute, time.Hour, true, true},
		{"hour", time.Hour, 2 * time.Hour, false, false},
		{"hour", rooms.ForEver, 2 * time.Hour, false, false},
		{"unrecorded", time.Hour, time.Hour + sweepInterval, false, false},
		{"unrecorded", time.Hour, 2 * time.Hour, true, true},
	} {
		l := snapshot.LoadResult{Holder: lease.Idle, Claim: snapshot.Claim{Epoch: wire.Epoch(now.Add(-tc.unused).UnixMilli())}}
		e := f.Of(&rooms.Kind{Name: tc.kind, KeepFor: tc.keep, Durability: rooms.Journal()}, l, now)
		if (e != nil) != tc.sooner || (e != nil && e.Overdue != tc.overdue) {
			t.Errorf("%+v: got %+v", tc, e)
		}
	}
}
