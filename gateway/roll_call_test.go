package gateway

import (
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/cluster/rollcall"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/wire"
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
					must(t, a.link.Send(peer.KindLeft, peer.AppendLeft(nil, a.who(1), wire.CodeReplaced, peer.ReplacedByItself), reason.SameClient.Append(nil)))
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

func TestARollCallUpdatesTheCachedLocation(t *testing.T) {
	inBubble(t, func(t testing.TB) {
		const match = wire.RoomID("chat/match")
		n := start(t)
		previous, next := startHost(t, "h1#1"), startHost(t, "h2#1")
		n.dir.put(previous.at(room, 10))
		n.dir.put(next.at(match, 10))
		p := n.connect()
		p.join(previous, 10)
		_, a := p.joinRoom(next, match, 10) // links the gateway to the next host

		want := next.at(room, 11)
		q := rollcall.Request{
			Addr:  want.Addr,
			Rooms: []rollcall.Room{{ID: room, Epoch: want.Epoch, Incarnation: want.Incarnation, Restored: true}},
		}
		_, err := a.link.Call(t.Context(), rollcall.Kind, q.Append(nil))
		must(t, err)
		if got := next.nextAttach().Room; got != room {
			t.Errorf("the member attaches to %s, want %s", got, room)
		}
		n.dir.mu.Lock()
		defer n.dir.mu.Unlock()
		if n.dir.learned != want {
			t.Errorf("the directory has learned %+v, want %+v", n.dir.learned, want)
		}
	})
}
