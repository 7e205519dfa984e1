package gateway

import (
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

// A socket that takes nothing is given up although little waits for it.
func TestStalledSocketIsCut(t *testing.T) {
	socketTest(t, func(t testing.TB) {
		n, h := start(t, limits(func(l *Limits) {
			l.SendBuffer, l.WriteStall, l.Linger = 4<<10, 50*time.Millisecond, 50*time.Millisecond
		})), startHost(t, "h#1")
		n.dir.put(h.at(room, 10))
		p := n.connect()
		_, a := p.join(h, 10)
		setReadBuffer(t, p.ws.NetConn(), 4<<10)
		until(t, "the stalled socket is cut", func() bool {
			a.output(10, peer.ToAll, nil, wire.Message{Type: wire.TypeEphemeral, Payload: make([]byte, 32<<10)})
			return n.Connections() == 0
		})
	})
}

// A socket that is full for a while loses nothing and reorders nothing.
func TestFullSocketGoesOn(t *testing.T) {
	socketTest(t, func(t testing.TB) {
		n, h := start(t, limits(func(l *Limits) { l.OutboxBytes, l.OutboxFrames, l.SendBuffer = 64<<20, 1<<20, 4<<10 })), startHost(t, "h#1")
		n.dir.put(h.at(room, 10))
		p := n.connect()
		_, a := p.join(h, 10)
		setReadBuffer(t, p.ws.NetConn(), 256<<10) // the kernel would take all of it, at its most
		const count = 2000
		for seq := wire.Seq(1); seq <= count; seq++ {
			a.output(10, peer.ToAll, nil, wire.Message{Type: wire.TypeMessage, Seq: seq, Payload: make([]byte, 5000)})
		}
		until(t, "the socket is full", func() bool { return pending(n.Gateway) > 0 })
		for seq := wire.Seq(1); seq <= count; seq++ {
			p.nextMessage(seq)
		}
		until(t, "nothing waits", func() bool { return pending(n.Gateway) == 0 })
		a.say(10, count+1, "by the straight way again")
		p.nextMessage(count + 1)
	})
}

func pending(g *Gateway) (all int) {
	for _, c := range g.conns.all() {
		b, _ := c.Out.Depth()
		all += b
	}
	return all
}
