package live

import (
	"testing"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms/internal/engine"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

func TestOnlyRecentActivationsAreKept(t *testing.T) {
	h := NewActivations("a#1")
	claim := func(epoch wire.Epoch) snapshot.Claim { return snapshot.Claim{Room: "tally/one", Epoch: epoch} }
	for epoch := range wire.Epoch(maxActivations + 1) {
		h.Began(claim(epoch), engine.Started{Origin: engine.OriginMoved})
	}
	h.Ended(claim(0), "closed") // it is forgotten
	h.Ended(claim(1), "idle")

	all, _ := h.History(t.Context(), api.RoomOrder{Room: "tally/one"})
	if len(all) != maxActivations || len(h.running) != maxActivations-1 {
		t.Fatalf("%d activations, of which %d run", len(all), len(h.running))
	}
	if a := all[0]; a.Epoch != 1 || a.Host != "a" || a.How != "moved" || a.Why != "idle" || a.Ended.IsZero() || !all[1].Ended.IsZero() {
		t.Errorf("the oldest are %+v", all[:2])
	}
}
