package socket

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/gorilla/websocket"
	"golang.org/x/sys/unix"

	"github.com/limpet-games/limpet/gateway/internal/ws"
	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

// A read that does not fill its buffer has taken all: the next would be a system call in vain. Only the end of a socket,
// which the loop has reported with its bytes, has to be looked for.
func TestSocketIsAskedNoMoreAfterAShortRead(t *testing.T) {
	conns, clients := adoptConns(t, 1)
	c, far, buf := conns[0], clients[0].(*net.TCPConn), make([]byte, ws.Chunk)
	await := func(event int16) {
		wait.Until(t, "something has arrived", func() bool {
			n, _ := unix.Poll([]unix.PollFd{{Fd: c.Out.fd, Events: event}}, 0)
			return n == 1
		})
	}
	send := func(text string) {
		if _, err := io.WriteString(far, text); err != nil {
			t.Fatal(err)
		}
		await(unix.POLLIN)
	}
	read := func(from io.Reader, want string, wantErr error) {
		t.Helper()
		if n, err := from.Read(buf); string(buf[:n]) != want || err != wantErr {
			t.Fatalf("read %.20q, %v; want %.20q, %v", buf[:n], err, want, wantErr)
		}
	}

	send("one")
	from := c.arrives(nil, false)
	read(from, "one", nil)
	send("two")
	read(from, "", ws.ErrNothing)

	from = c.arrives([]byte("read ahead"), false)
	read(from, "read ahead", nil)
	read(from, "", ws.ErrNothing)

	full := strings.Repeat("x", ws.Chunk)
	from = c.arrives([]byte(full), false)
	read(from, full, nil)
	read(from, "two", nil)

	send("last")
	if err := far.CloseWrite(); err != nil {
		t.Fatal(err)
	}
	await(unix.POLLRDHUP)
	from = c.arrives(nil, true)
	read(from, "last", nil)
	read(from, "", io.EOF)
}

// A connection over TLS that no loop takes back is read by a goroutine.
func TestTLSWithoutLoop(t *testing.T) {
	site := httptest.NewTLSServer(nil) // for its certificate
	defer site.Close()
	o := newOwner(t, site.TLS)
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	o.srv.group.Spawn(func() { _ = o.srv.Serve(t.Context(), ln) })
	dialer := websocket.Dialer{Subprotocols: []string{wire.Subprotocol}, TLSClientConfig: site.Client().Transport.(*http.Transport).TLSClientConfig}
	client, _, err := dialer.Dial("wss://"+ln.Addr().String(), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = client.Close() }()
	h := <-o.handlers
	send := func(n int64) {
		if err := client.WriteMessage(websocket.BinaryMessage, []byte{1}); err != nil {
			t.Fatal(err)
		}
		wait.Until(t, "the message is handled", func() bool { return h.messages.Load() == n })
	}
	send(1)
	for _, l := range o.srv.loops.all {
		l.Close()
	}
	o.srv.loops.running.Wait()
	h.continueInGoroutine()
	send(2)
}
