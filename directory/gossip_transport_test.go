package directory

import (
	"testing"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

func TestGossipPacketsTakeTheirOwnSize(t *testing.T) {
	g, err := listenForGossip("127.0.0.1", 0, zerolog.Nop())
	if err != nil {
		t.Fatal(err)
	}
	defer g.Shutdown() // while the last packet waits for a reader
	for _, text := range []string{"", "first", "second", "unread"} {
		if _, err := g.WriteTo([]byte(text), g.bound().String()); err != nil {
			t.Fatal(err)
		}
	}
	a, b := <-g.PacketCh(), <-g.PacketCh()
	if len(a.Buf) == 0 || len(b.Buf) == 0 || a.Buf[0] == b.Buf[0] || cap(a.Buf) > 16 {
		t.Errorf("packets %q and %q, the first in %d bytes", a.Buf, b.Buf, cap(a.Buf))
	}
	if again, err := listenForGossip("127.0.0.1", g.bound().Port, zerolog.Nop()); err == nil {
		again.Shutdown()
		t.Error("a port was bound twice")
	}
}

// Other tests have their network in memory.
func TestNodesMeetOnRealSockets(t *testing.T) {
	c := newLoopbackCluster(t, 1, 1)
	wait.For(t, "a lookup over a link", func() error {
		_, err := resolve(c.gateways()[0], Request{Room: "chat/a", Mode: wire.ModeJoinOrCreate})
		return err
	})
}
