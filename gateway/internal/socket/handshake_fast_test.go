package socket

import (
	"io"
	"net"
	"net/http"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/gateway/internal/socket/handshakes"
)

// FuzzHandshake gives the same bytes to a loop's handshaker and to the HTTP server: what the former takes for a handshake
// must be one for the server, and both must answer it alike.
func FuzzHandshake(f *testing.F) {
	for _, c := range handshakes.Cases() {
		f.Add([]byte(c.Request + "\r\n"))
	}
	for _, s := range []string{
		handshakes.Good, handshakes.Good + "\r\n\r\n", handshakes.Good + "\n", handshakes.Good + "X: a\n\n\r\n", handshakes.Good + " folded\r\n\r\n",
		handshakes.Good + "Expect: 100-continue\r\n\r\n", handshakes.Good + "Content-Length: 0\r\nContent-Length: 0\r\n\r\n",
		handshakes.Good + "Trailer: X\r\n\r\n", handshakes.Good + "A_b.c!: d\r\n\r\n", handshakes.Good + "Host:\r\n\r\n",
		handshakes.Browser, handshakes.Good + "pRAGMA:no-cache  \r\n\r\n", handshakes.Good + "Connection: Close\r\n\r\n", handshakes.Good + ": a\r\n\r\n",
		handshakes.Good + "x--y_z-1a:\r\nX--Y_Z-1A: b: c\r\n\r\n", handshakes.Good + "Content-Length: 0\r\n\r\n", handshakes.Good + "A : b\r\n\r\n",
		handshakes.Good + "A\r\n\r\n", "GET / HTTP/1.1\r\n\r\n",
		"GET http://other/ HTTP/1.1\r\n" + handshakes.Good[len("GET / HTTP/1.1\r\n"):] + "\r\n",
		"GET //a/../%2e?x#y HTTP/1.1\r\n" + handshakes.Good[len("GET / HTTP/1.1\r\n"):] + "\r\n",
	} {
		f.Add([]byte(s))
	}
	var h handshaker
	f.Fuzz(func(t *testing.T, head []byte) {
		if len(head) > len(h.buf) {
			return // no loop reads so much
		}
		r := h.parse(head)
		if r == nil {
			return
		}
		seen, said := serverAnswer(t, head)
		if seen == nil {
			t.Fatalf("the server does not take %q: %q", head, said)
		}
		if r.Method != seen.Method || r.RequestURI != seen.RequestURI || !reflect.DeepEqual(r.URL, seen.URL) || r.Host != seen.Host ||
			r.Proto != seen.Proto || !reflect.DeepEqual(r.Header, seen.Header) || seen.ContentLength != 0 || r.Close != seen.Close {
			t.Fatalf("%q is\n%+v here and\n%+v there", head, r, seen)
		}
		answer, err := h.respond(r)
		if status, _ := CheckHandshake(r); status == 0 && err == nil && string(answer) != said ||
			status == 0 && err != nil && strings.HasPrefix(said, "HTTP/1.1 101") {
			t.Fatalf("%q is answered %q here and %q there", head, answer, said)
		}
	})
}

// serverAnswer is the request that an HTTP server reads, nil where there is none,
// and what it says to it.
func serverAnswer(t *testing.T, head []byte) (seen *http.Request, said string) {
	near, far := net.Pipe()
	ended := make(chan struct{})
	srv := &http.Server{MaxHeaderBytes: maxHeader, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		seen = r
		if c, err := upgrader.Upgrade(w, r, nil); err == nil {
			c.NetConn().Close()
		}
	}), ConnState: func(_ net.Conn, s http.ConnState) {
		if s == http.StateClosed || s == http.StateHijacked {
			close(ended)
		}
	}}
	srv.SetKeepAlivesEnabled(false)
	ln := single{make(chan net.Conn, 1)}
	ln.conn <- far
	served := make(chan struct{})
	go func() { defer close(served); srv.Serve(ln) }()
	must(t, near.SetDeadline(time.Now().Add(time.Minute)))
	wrote := make(chan struct{})
	go func() { defer close(wrote); near.Write(head) }()
	b, _ := io.ReadAll(near)
	near.Close()
	<-wrote
	<-ended
	close(ln.conn)
	<-served
	return seen, string(b)
}

// single is a listener of one connection.
type single struct{ conn chan net.Conn }

func (s single) Accept() (net.Conn, error) {
	if c, ok := <-s.conn; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}

func (s single) Close() error   { return nil }
func (s single) Addr() net.Addr { return &net.TCPAddr{} }

// handshake reads and answers a browser's handshake, as a loop does.
func handshake(tb testing.TB, h *handshaker, head []byte) {
	r := h.parse(head)
	if r == nil {
		tb.Fatal("no handshake")
	}
	if status, text := CheckHandshake(r); status != 0 {
		tb.Fatal(text)
	}
	if answer, err := h.respond(r); err != nil || len(answer) == 0 {
		tb.Fatal(err)
	}
}

func BenchmarkHandshake(b *testing.B) {
	var h handshaker
	head := []byte(handshakes.Browser)
	b.ReportAllocs()
	for b.Loop() {
		handshake(b, &h, head)
	}
}

// The number of allocations does not depend on a browser's seventeen headers.
func TestAHandshakeAllocatesLittle(t *testing.T) {
	var h handshaker
	head := []byte(handshakes.Browser)
	if got := testing.AllocsPerRun(200, func() { handshake(t, &h, head) }); got > 5 {
		t.Errorf("%g allocations", got)
	}
}
