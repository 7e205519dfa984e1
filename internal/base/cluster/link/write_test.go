package link

import (
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"testing"

	"github.com/limpet-games/limpet/internal/base/sys/socket"
	"github.com/limpet-games/limpet/test/support/wait"
)

// The peer reads nothing until all is flushed, which is more than sockets take.
func TestFlushNeverWaitsAndKeepsOrder(t *testing.T) {
	const messages, size = 1500, 10_000
	stall, got := make(chan struct{}), make(chan uint32, messages)
	b := startOnLoopback(t, Config{Self: "b#1", Identity: shared(t, "host", "b", "key")}, func(m *Mesh) {
		m.OnMessage(kindNote, func(_ *Link, body []byte) { <-stall; got <- binary.BigEndian.Uint32(body) })
	})
	a := startOnLoopback(t, Config{Self: "a#1", Identity: shared(t, "gateway", "a", "key")})
	l, err := a.Link(t.Context(), "b#1", b.addr)
	if err != nil {
		t.Fatal(err)
	}
	for i := range uint32(messages) {
		if _, err := l.Queue(kindNote, binary.BigEndian.AppendUint32(nil, i), make([]byte, size)); err != nil {
			t.Error(err)
		}
		l.Flush()
	}
	close(stall)
	for want := range uint32(messages) {
		if i := wait.Receive(t, "the next message", got); i != want {
			t.Fatalf("message %d in place of %d", i, want)
		}
	}
}

func TestSpilledBytesGoFirst(t *testing.T) {
	ours, theirs := sockets(t)
	c := &spillConn{Conn: socket.Direct(ours), spills: true}
	var want []byte
	for spills := 0; spills < 3; {
		piece := bytes.Repeat([]byte{byte(len(want) % 251)}, 50_000)
		if n, err := c.Write(piece); n != len(piece) || err != nil {
			t.Fatal(n, err)
		}
		if want = append(want, piece...); len(c.unsent()) > 0 {
			spills++
		}
	}
	drained := make(chan error)
	go func() { drained <- c.drain() }()
	got := make([]byte, len(want))
	if _, err := io.ReadFull(theirs, got); err != nil || !bytes.Equal(got, want) {
		t.Errorf("other bytes have come than were written: %v", err)
	}
	if err := <-drained; err != nil || len(c.unsent()) > 0 {
		t.Errorf("%d bytes are left: %v", len(c.unsent()), err)
	}
}

// sockets returns both ends of a TCP connection.
func sockets(t *testing.T) (a, b *net.TCPConn) {
	t.Helper()
	ln, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	if a, err = net.DialTCP("tcp", nil, ln.Addr().(*net.TCPAddr)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { a.Close() })
	if b, err = ln.AcceptTCP(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { b.Close() })
	return a, b
}
