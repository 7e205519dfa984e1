package gateway

import (
	"sync"
	"testing"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

// The gateway has no shared keys, so only its own key lets the next process accept the player's token.
func TestPlayersResumeAtTheNextProcess(t *testing.T) {
	socketTest(t, func(t testing.TB) {
		g, h := start(t, func(c *Config) { c.Keys = nil }), startHost(t, "host#1")
		g.dir.put(h.at(room, 10))
		p := g.connect()
		joined, _ := p.join(h, 10)

		var restart sync.WaitGroup
		restart.Go(func() { g.Vacate(t.Context()) })
		if code := p.closed(); code != int(wire.CloseShutdown) {
			t.Errorf("closed with %d", code)
		}
		must(t, p.ws.Close()) // it ends the gateway's linger
		restart.Wait()
		defer g.Reopen()
		if !peer.IsDisplaced(h.next(peer.KindDetach).body) {
			t.Error("the room takes the restart for a disconnect")
		}

		next := start(t, func(c *Config) { c.Keys, c.OwnKey, c.Directory = nil, g.OwnKey(), g.dir })
		next.connect().send(wire.Resume{Ref: 1, Token: joined.Token, Data: []byte("hi")})
		if a := h.nextAttach(); a.Why != peer.WhyResume || a.Member != joined.Member {
			t.Errorf("attached as %+v", a.Attach)
		}
	})
}
