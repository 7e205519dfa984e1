package engine

import (
	"testing"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/reason"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// The export of a user skips such a room, and fails for any other error.
func TestExportWithoutStateHasItsReason(t *testing.T) {
	forDurableKinds(t, func(t *testing.T, c *taskCluster) {
		c.kind.New = func() rooms.Handler { return rooms.Base{} }
		h := c.start("a#1")
		activate(t, h.Host, "tally/one", wire.ModeCreate, 0)
		if _, err := h.Data.Export(t.Context(), api.ExportOrder{Room: "tally/one"}); reason.Of(err) != reason.NoState {
			t.Errorf("got %v with the reason %q, want %q", err, reason.Of(err), reason.NoState)
		}
	})
}
