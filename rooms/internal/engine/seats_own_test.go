package engine

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

func TestSeatIsFoundWithoutAUser(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := startLinked(t, newMemStore(), "a#1", tallyKind())
		if _, err := h.Activate(t.Context(), "tally/one", wire.ModeCreate, 0); err != nil {
			t.Fatal(err)
		}
		g := dialGateway(t, "g#1", "a#1", h.addr)
		newPlayer(g, g.ear, "tally/one", 7, 100).attach(t, peer.WhyJoin, wire.Attach{})
		for _, idle := range []time.Duration{time.Millisecond, time.Minute} { // then the room sleeps
			time.Sleep(idle)
			own, other := h.SeatsOf(t.Context(), "tally", "", 100), h.SeatsOf(t.Context(), "tally", "", 101)
			if len(own) != 1 || own[0].Room != "tally/one" || len(other) != 0 {
				t.Errorf("after %v, found %v, and for another member %v", idle, own, other)
			}
		}
	})
}
