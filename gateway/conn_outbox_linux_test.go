package gateway

import (
	"syscall"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/limpet-games/limpet/wire"
	"github.com/limpet-games/limpet/wire/peer"
)

// A batch may bring more than an outbox holds, for a client that takes it all.
func TestBatchDoesNotFillAnOutbox(t *testing.T) {
	fds, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer syscall.Close(fds[0])
	defer syscall.Close(fds[1])
	for _, l := range []Limits{{OutboxFrames: 16}, {OutboxBytes: 1000}} {
		o := still(l)
		o.writing = false
		o.own(o.c, uintptr(fds[0]))
		for i := range 100 {
			if _, over := o.offer(numbered(1, wire.TypeMessage, uint32(i), 50)); over {
				t.Fatalf("message %d of a batch found no room", i)
			}
		}
	}
}

// Who misses a message hears nothing of the room from then on, in the same batch
// too: an ack that counts the message would tell the client that it was lost.
func TestNothingFollowsWhatWasPassedOver(t *testing.T) {
	p := newPath(t, 2, limits(func(l *Limits) { l.OutboxFrames = 16 }))
	p.conns[0].out.block()
	out := p.output(32)
	for range 14 {
		p.g.onOutput(p.link, out)
		p.conns[1].out.flush()
	}
	acks := peer.AppendAcksHead(nil, p.route.handle, 10)
	for i := range p.conns {
		acks = peer.MemberAck{Member: wire.MemberID(i + 1), Count: 15}.Append(acks)
	}
	one := peer.Who{Handle: p.route.handle, Member: 1, Generation: 1}
	tell := wire.Message{Type: wire.TypeMessage, Handle: p.route.handle, Seq: 2}.Append(peer.AppendTell(nil, one))

	p.g.onOutput(p.link, out)
	p.g.onAcks(p.link, acks)
	p.g.routeHandler((*route).onTellLocked)(p.link, tell)
	p.g.onOutput(p.link, p.output(8))
	count := func(of wire.Type) float64 { return testutil.ToFloat64(p.g.metrics.out[of]) }
	if messages, acks := count(wire.TypeMessage), count(wire.TypeAck); messages != 14+16 || acks != 1 {
		t.Errorf("%v messages and %v acks were queued, want 30 and the other one's", messages, acks)
	}
	if got := testutil.ToFloat64(p.g.metrics.behind); got != 1 {
		t.Errorf("%v fell behind, want 1", got)
	}
}
