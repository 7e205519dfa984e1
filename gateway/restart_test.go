package gateway

import (
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/peer"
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

// A player is pinged while she can still play. If she returns before the restart has failed, she waits and is not refused.
func TestReturningPlayersWaitInTheListenersQueue(t *testing.T) {
	g, h := start(t, func(c *Config) { c.timeouts.pathCheck = never }), startHost(t, "host#1")
	if !integration || runtime.GOOS != "linux" {
		t.Skip("needs the tag integration and event loops")
	}
	g.dir.put(h.at(room, 5))
	p := g.connect()
	p.join(h, 5)
	checked, pong := false, p.ws.PingHandler()
	p.ws.SetPingHandler(func(data string) error {
		checked = checked || (data != "" && !g.Draining())
		return pong(data)
	})
	var restart sync.WaitGroup
	restart.Go(func() { g.Vacate(t.Context()) })
	if code := p.closed(); code != int(wire.CloseShutdown) || !checked {
		t.Errorf("closed with %d; checked before: %v", code, checked)
	}
	returned := make(chan error, 1)
	go func() {
		ws, _, err := g.dialer().Dial(g.url, nil)
		if err == nil {
			err = ws.Close()
		}
		returned <- err
	}()
	must(t, p.ws.Close()) // it ends the gateway's linger
	restart.Wait()
	select {
	case err := <-returned:
		t.Fatalf("the gateway has answered a client that should wait: %v", err)
	case <-time.After(50 * time.Millisecond):
	}
	g.Reopen()
	must(t, <-returned)
}
