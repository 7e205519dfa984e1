package gateway

import (
	"sync"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"github.com/limpet-games/limpet/gateway/internal/socket"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

// answerAfter returns a client that reads until its connection ends, and answers pings late.
func answerAfter(delay time.Duration) func(*player) {
	return func(p *player) {
		pong := p.ws.PingHandler()
		p.ws.SetPingHandler(func(data string) error { time.Sleep(delay); return pong(data) })
		for {
			if _, err := p.read(); err != nil {
				return
			}
		}
	}
}

func TestDrainReportsSilentPlayers(t *testing.T) {
	for name, c := range map[string]struct {
		client func(*player)
		silent bool
		takes  time.Duration // without a spread, and apart from the close
	}{
		"idle":      {answerAfter(0), false, 0},
		"far away":  {answerAfter(1400 * time.Millisecond), false, 1400 * time.Millisecond},
		"dead path": {func(*player) {}, true, socket.PathCheckTimeout},
		"last words in flight": {func(p *player) {
			time.Sleep(300 * time.Millisecond)
			_ = p.ws.WriteMessage(websocket.PongMessage, nil) // a failure leaves it silent too
		}, true, socket.PathCheckTimeout},
		"narrow link": {func(p *player) {
			for range 4 {
				time.Sleep(450 * time.Millisecond)
				_ = p.ws.WriteMessage(websocket.BinaryMessage, wire.AppendPing(nil, wire.TypePing, 1)) // a failure shows as silence
			}
		}, false, socket.PathCheckTimeout},
	} {
		for _, spread := range []time.Duration{0, 5 * time.Second} {
			t.Run(name+"/"+spread.String(), func(t *testing.T) {
				simulate(t, func(t testing.TB) {
					n, h := start(t), startHost(t, "h#1")
					n.dir.put(h.at(room, 10))
					p := n.connect()
					p.join(h, 10)
					time.Sleep(3 * time.Second)
					var client sync.WaitGroup
					defer client.Wait()
					client.Go(func() { c.client(p) })
					began := time.Now()
					must(t, n.Drain(t.Context(), spread))
					if took := time.Since(began); spread == 0 && took > c.takes+300*time.Millisecond {
						t.Errorf("the drain took %v", took)
					}
					if body := h.next(peer.KindDetach).body; !peer.IsDisplaced(body) || peer.IsSilent(body) != c.silent {
						t.Errorf("detach % x, want a displaced player with silent = %v", body, c.silent)
					}
				})
			})
		}
	}
}
