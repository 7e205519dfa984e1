package trend

import (
	"encoding/json"
	"slices"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/metric"
)

func TestSamplesSurviveAHandover(t *testing.T) {
	clock := func(at time.Time) time.Time { return at }
	before, after := New(host, metric.NewRegistry(), clock), New(host, metric.NewRegistry(), clock)
	now := slotAt(time.Now())
	for _, s := range []sample{{slot: now - 5, values: [len(all)]float32{48, 6}}, {slot: now, values: [len(all)]float32{47, 6}}} {
		before.add(s)
	}
	kept := before.Keep()
	delete(kept.Series, "rooms") // as from another release
	raw, err := json.Marshal(kept)
	var read Kept
	if err != nil || json.Unmarshal(raw, &read) != nil || len(raw) > 30<<10 {
		t.Fatalf("%d bytes, %v", len(raw), err)
	}
	after.Restore(read)
	got := after.Samples(now + 1)
	if want := plain(before.Samples(now + 1)["players"]); !slices.Equal(plain(got["players"]), want) || slices.Max(want) != 48 {
		t.Errorf("players: got %v, want %v", plain(got["players"]), want)
	}
	if slices.Max(plain(got["rooms"])) != -1 {
		t.Errorf("rooms: %v", plain(got["rooms"]))
	}
}
