package gateway

import (
	"testing"

	"github.com/limpet-games/limpet/wire"
)

func TestPlayersCountsPeople(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		n := start(t, withGuests, named)
		for _, hello := range []wire.Hello{{Token: []byte("ann")}, {Token: []byte("ann")}, {Guest: "new"}} {
			n.helloFrom("192.0.2.1", hello).nextWelcome()
		}
		if got := n.Players(); got != 2 {
			t.Errorf("a user with two tabs and a guest count as %d", got)
		}
	})
}

func TestPlayersCountsAnonymousConnections(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		n := start(t)
		for range 2 {
			n.helloFrom("192.0.2.1", wire.Hello{}).nextWelcome()
		}
		if got := n.Players(); got != 2 {
			t.Errorf("two anonymous players count as %d", got)
		}
	})
}
