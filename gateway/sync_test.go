package gateway

import (
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

// A Sync, and what follows it, waits for a client that takes long to read it.
func TestLargeSyncArrivesAtTheClientsPace(t *testing.T) {
	for name, c := range map[string]struct{ count, size, after int }{
		"long": {64, 32 << 10, 1100},
		"many": {5000, 8, 100}, // the socket may take all of it, and then what follows must fit the outbox
	} {
		t.Run(name, func(t *testing.T) {
			protocolTest(t, func(t testing.TB) {
				n, h := start(t), startHost(t, "h#1")
				n.dir.put(h.at(room, 10))
				p := n.connect()
				j, a := p.join(h, 10)
				who := a.who(1)
				send := func(kind peer.Kind, body []byte) {
					if err := a.link.Send(kind, body, nil); err != nil {
						t.Fatal(err)
					}
				}
				var seq wire.Seq
				say := func(count, size int) {
					for range count {
						seq++
						a.output(10, peer.ToAll, nil, wire.Message{Type: wire.TypeMessage, Seq: seq, Payload: make([]byte, size)})
					}
				}
				send(peer.KindSync, peer.AppendSync(nil, who, true))
				say(c.count, c.size)
				send(peer.KindSync, peer.AppendSync(nil, who, false))
				say(c.after, 8)
				ack := peer.MemberAck{Member: j.Member, Count: uint64(seq)}.Append(peer.AppendAcksHead(nil, a.Handle, 10))
				send(peer.KindAcks, ack)
				send(peer.KindAcks, ack)
				for i := range seq {
					if p.nextMessage(i + 1); virtual(t) && c.size > 8 && int(i) < c.count {
						time.Sleep(200 * time.Millisecond)
					}
				}
				until(t, "the memory is returned", func() bool { return n.sockets.Counts().Overflow == 0 })
				if behind := testutil.ToFloat64(n.metrics.Behind); behind != 0 || n.Connections() != 1 {
					t.Errorf("behind %v times, %d connections", behind, n.Connections())
				}
			})
		})
	}
}
