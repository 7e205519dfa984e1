package gateway

import (
	"testing"

	"github.com/limpet-games/limpet/wire"
)

// What a member alone sees may be larger than its outbox.
func TestLargeOwnStateCatchesUp(t *testing.T) {
	socketTest(t, func(t testing.TB) {
		n, h := start(t, limits(func(l *Limits) { l.SendBuffer = 8 << 10 })), startHost(t, "h#1")
		n.dir.put(h.at(room, 10))
		p := n.speak(wire.Minor)
		setReadBuffer(t, p.ws.NetConn(), 64<<10)
		_, a := p.joinShared(h)
		own := wire.State{Flags: wire.StateCatchesUp | wire.StateMore, Body: make([]byte, wire.MaxPayload)}
		last := wire.State{Flags: wire.StateCatchesUp, Version: 1, Body: []byte("all")}
		const pieces = 8
		for range pieces {
			a.showAlone(own)
		}
		a.show(10, last)
		for range pieces {
			p.nextState(own)
		}
		p.nextState(last)
	})
}
