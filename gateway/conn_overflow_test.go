package gateway

import (
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/limpet-games/limpet/wire"
	"github.com/limpet-games/limpet/wire/peer"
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
				until(t, "the memory is returned", func() bool { return n.conns.overflows.Load() == 0 })
				if behind := testutil.ToFloat64(n.metrics.behind); behind != 0 || n.Connections() != 1 {
					t.Errorf("behind %v times, %d connections", behind, n.Connections())
				}
			})
		})
	}
}

func TestSyncThatJustFitsLeavesSpaceBehindIt(t *testing.T) {
	p := newPath(t, 1)
	f := frameOf(wire.Message{Type: wire.TypeMessage, Payload: make([]byte, 8)}.Append(nil))
	defer f.release()
	o, limit := &p.conns[0].out, p.g.limits.OutboxFrames
	o.block()
	for i := range 2 * limit {
		if _, over := o.offerOutput(f, i < limit*3/4); over {
			t.Fatalf("frame %d does not fit", i)
		}
	}
}

func TestOverflowIsBounded(t *testing.T) {
	p := newPath(t, 2)
	f := frameOf(wire.Message{Type: wire.TypeMessage, Payload: make([]byte, 60<<10)}.Append(nil))
	defer f.release()
	fill := func(o *outbox) int {
		o.block()
		for over := false; !over; {
			_, over = o.offerOutput(f, true)
		}
		bytes, _ := o.depth()
		return bytes
	}
	if got := fill(&p.conns[0].out); got < peer.MaxSync || got > maxOverflow+p.g.limits.OutboxBytes {
		t.Errorf("%d bytes wait for one socket", got)
	}
	p.conns[0].out.close()
	if left := p.g.conns.overflows.Swap(maxOverflows); left != 0 {
		t.Errorf("%d bytes count for a closed socket", left)
	}
	if got := fill(&p.conns[1].out); got > p.g.limits.OutboxBytes {
		t.Errorf("%d bytes wait although the gateway has no space", got)
	}
}

// block makes the outbox keep its frames, as if its socket were full.
func (o *outbox) block() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.writing = true
}
