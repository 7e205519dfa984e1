package gateway

import (
	"context"
	"net"
	"testing"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

// plainListener hides that its connections are TCP, so that each is read by a goroutine of its own.
type plainListener struct{ net.Listener }

func (l plainListener) Accept() (net.Conn, error) {
	nc, err := l.Listener.Accept()
	return struct{ net.Conn }{nc}, err
}

// newSender returns a function that handles one input of a member, as its reader would.
func newSender(t testing.TB, deadline bool) func() {
	n, h, ln := newNode(t), startHost(t, "h#1"), listen(t, 0)
	n.url = "ws://" + ln.Addr().String() + "/"
	runUntil(t, func(ctx context.Context) error { return n.Run(ctx, plainListener{ln}) })
	n.dir.put(h.at(room, 10))
	p := n.connect()
	joined, a := p.join(h, 10)
	if deadline {
		d := peer.Deadline{Handle: a.Handle, Epoch: 10, Every: peer.MaxDeadlineInterval}
		must(t, a.link.Send(peer.KindDeadline, d.Append(nil), nil))
		a.say(10, 1, "behind the deadline")
		p.nextMessage(1)
	}
	h.ignoresInputs.Store(true)
	c, move := n.conns.all()[0], wire.InputFrame{Handle: joined.Handle, N: 1, Payload: make([]byte, 32)}.Append(nil)
	return func() {
		if err := c.Handle(move); err != nil {
			t.Fatal(err)
		}
	}
}

func BenchmarkInput(b *testing.B) {
	send := newSender(b, false)
	b.ReportAllocs()
	for b.Loop() {
		send()
	}
}
