package gateway

import (
	"testing"

	"github.com/limpet-games/limpet/wire"
)

// Who has not been greeted yet does not understand that it is to go.
func TestShedAsksWhoWasGreeted(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		n := start(t)
		n.dial()
		p := n.connect()
		until(t, "both connected", func() bool { return n.Connections() == 2 })
		if got := n.Shed(2, 0); got != 1 {
			t.Errorf("asked %d clients, want 1", got)
		}
		p.next(wire.TypeGoAway)
	})
}
