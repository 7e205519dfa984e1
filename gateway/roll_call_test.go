package gateway

import (
	"testing"
	"time"

	"github.com/limpet-games/limpet/wire"
	"github.com/limpet-games/limpet/wire/peer"
)

// Both causes close the connection with the same code, but a client can bring about the second with an earlier token.
func TestOnlyTheServerMakesARoomWait(t *testing.T) {
	for name, unreachable := range map[string]bool{"unreachable host": true, "replaced by itself": false} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t testing.TB) {
				const match = wire.RoomID("chat/match")
				n := start(t, limits(func(l *Limits) { l.CutOff = 50 * time.Millisecond }))
				h1, h2 := startHost(t, "h1#1"), startHost(t, "h2#1")
				n.dir.put(h1.at(room, 10))
				n.dir.put(h2.at(match, 10))
				p := n.connect()
				_, a := p.join(h1, 10)
				p.joinRoom(h2, match, 10)
				if unreachable {
					h1.stop()
				} else {
					must(t, a.link.Send(peer.KindLeft, peer.AppendLeft(nil, a.who(1), wire.CodeReplaced, peer.ReplacedByItself), nil))
				}
				if code := p.closed(); code != int(wire.CloseCutOff) {
					t.Errorf("closed with %d, want %d", code, wire.CloseCutOff)
				}
				if got := peer.IsDisplaced(h2.next(peer.KindDetach).body); got != unreachable {
					t.Errorf("the other room waits: %t, want %t", got, unreachable)
				}
			})
		})
	}
}
