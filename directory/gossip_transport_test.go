package directory

import (
	"testing"

	"github.com/rs/zerolog"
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
