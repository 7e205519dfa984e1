//go:build linux

package link

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/socket"
	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

func localNode(t *testing.T, role, name string, prepare ...func(*Mesh)) node {
	t.Helper()
	return startOnLoopback(t, Config{Self: name + "#1", Identity: shared(t, role, name, "k"), Local: true}, prepare...)
}

// transports returns what carries the link from a to b at each end, after a large call has passed through it.
func transports(t *testing.T, a, b node, addr string) [2]string {
	t.Helper()
	want := bytes.Repeat([]byte("abc"), 1<<20)
	if got, err := a.Call(t.Context(), b.Self(), addr, kindEcho, want); err != nil || !bytes.Equal(got, want) {
		t.Fatalf("echo: %d bytes, %v", len(got), err)
	}
	return [2]string{a.liveLink(b.Self()).transport(), b.liveLink(a.Self()).transport()}
}

func TestLinkIsLocalIfBothEndsAgree(t *testing.T) {
	for _, c := range []struct {
		dialer, acceptor, key bool
		want                  string
	}{
		{true, true, true, "memory"}, {true, false, true, "tls"}, {false, true, true, "tls"},
		{true, true, false, "memory"}, {true, false, false, "tcp"},
	} {
		from, to := Config{Self: "a#1", Local: c.dialer}, Config{Self: "b#1", Local: c.acceptor}
		if c.key {
			from.Identity, to.Identity = shared(t, "gateway", "a", "k"), shared(t, "host", "b", "k")
		}
		a, b := startOnLoopback(t, from), startOnLoopback(t, to, echo)
		if got := transports(t, a, b, b.addr); got != [2]string{c.want, c.want} {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

func TestLocalLinkDoesNotBypassAProxy(t *testing.T) {
	var copying sync.WaitGroup
	t.Cleanup(copying.Wait) // after the nodes have stopped
	a, b := localNode(t, "gateway", "a"), localNode(t, "host", "b", echo)
	proxy, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = proxy.Close() }()
	copying.Go(func() {
		in, err := proxy.Accept()
		if err != nil {
			return
		}
		defer func() { _ = in.Close() }()
		if out, err := net.Dial("tcp", b.addr); err == nil {
			copying.Go(func() { _, _ = io.Copy(out, in); _ = out.Close() })
			_, _ = io.Copy(in, out)
		}
	})
	if got := transports(t, a, b, proxy.Addr().String()); got != [2]string{"tls", "tls"} {
		t.Errorf("got %v", got)
	}
}

func TestLocalLinkChecksKeyNameAndRole(t *testing.T) {
	b := localNode(t, "host", "b", echo, func(m *Mesh) { m.Only("host", kindEcho) })
	stranger := startOnLoopback(t, Config{Self: "s#1", Identity: shared(t, "host", "s", "other"), Local: true})
	if _, err := stranger.Link(t.Context(), "b#1", b.addr); err == nil {
		t.Error("a process with another key has a link")
	}
	g := localNode(t, "gateway", "g")
	if _, err := g.Link(t.Context(), "b#2", b.addr); !errors.As(err, new(*OtherNodeError)) {
		t.Errorf("link to another boot: %v", err)
	}
	l, err := g.Link(t.Context(), "b#1", b.addr)
	if err != nil || !l.local {
		t.Fatalf("no local link: %v", err)
	}
	if _, err := l.Call(t.Context(), kindEcho, nil); wire.CodeOf(err).Code != wire.CodeUnauthorized {
		t.Errorf("a gateway's call: %v", err)
	}
	b.stop()
	wait.Receive(t, "the end of the link", l.Done())
	if cause := context.Cause(l.ctx); errors.Is(cause, ErrClosed) { // the failure detector would not probe
		t.Errorf("cause: %v", cause)
	}
}

// The test is the dialer, and its offer names a listener that is not the announced process's.
func TestAcceptorDeclinesAnotherProcessesListener(t *testing.T) {
	b := startOnLoopback(t, Config{Self: "b#1", Local: true})
	a := New(Config{Self: "a#1", Cluster: "test", Local: true})
	for name, change := range map[string]func(*offer){
		"":          func(*offer) {},
		"PID":       func(o *offer) { o.process.PID++ },
		"namespace": func(o *offer) { o.process.Scope += "1" },
		"name":      func(o *offer) { o.listener += "1" },
	} {
		conn, err := net.Dial("tcp", b.addr)
		if err != nil {
			t.Fatal(err)
		}
		o, ln := a.offerLocal(conn)
		change(&o)
		if err := send(conn, a.hello(o)); err != nil {
			t.Fatal(err)
		}
		p, err := receive(conn)
		got, err2 := readHello(p)
		if err = errors.Join(err, err2); err != nil || got.offer.made() != (name == "") {
			t.Errorf("wrong %q: response %+v, %v", name, got, err)
		}
		ln.Close()
		_ = conn.Close()
	}
}

func TestLinkStaysOnTCPIfTheDialerDeclines(t *testing.T) {
	ours, theirs := sockets(t)
	a := New(Config{Self: "a#1", Local: true, DialTimeout: time.Millisecond})
	b := New(Config{Self: "b#1", Local: true, DialTimeout: time.Hour})
	o, ln := a.offerLocal(ours)
	defer ln.Close()
	accepted := make(chan *handshake)
	go func() {
		h, err := b.handshakeIn(theirs)
		if err != nil {
			t.Error(err)
		}
		accepted <- h
	}()
	h := a.newHandshake(ours)
	err := send(ours, a.hello(o))
	p, err2 := receive(ours)
	if err = errors.Join(err, err2, a.acceptHello(h, p)); err != nil || !h.offer.made() {
		t.Fatalf("no offer: %v", err)
	}
	h.offer.process.PID++ // the connection that waits is now a stranger's
	if err := a.confirmLocal(h, ln); err != nil {
		t.Fatal(err)
	}
	if other := <-accepted; h.local || other == nil || other.local {
		t.Error("an end has left TCP")
	}
}

func TestLinkToAHungPeerClosesWhileItsSocketIsFull(t *testing.T) {
	self, err := socket.Self()
	ln, err2 := socket.ListenLocal()
	if err = errors.Join(err, err2); err != nil {
		t.Fatal(err)
	}
	defer ln.Close() // it never accepts
	local, err := socket.DialLocal(ln.Name(), self)
	if err != nil {
		t.Fatal(err)
	}
	ours, _ := sockets(t)
	m := New(Config{Self: "a#1", Heartbeat: 5 * time.Millisecond})
	h := m.newHandshake(ours)
	h.moveTo(local)
	l := newLink(m, h)
	defer l.Close(ErrClosed)
	for range 8 {
		if err := l.Send(kindNote, make([]byte, 1<<20), nil); err != nil {
			t.Fatal(err)
		}
	}
	go l.write() // it blocks in its first write
	wait.Receive(t, "the end of the link", l.Done())
	if cause := context.Cause(l.ctx); cause != errSilent {
		t.Errorf("cause: %v", cause)
	}
}
