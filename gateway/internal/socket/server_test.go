package socket

import (
	"cmp"
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"net/netip"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"go.uber.org/goleak"

	"github.com/limpet-games/limpet/gateway/internal/metrics"
	"github.com/limpet-games/limpet/gateway/internal/ratelimit"
	"github.com/limpet-games/limpet/gateway/internal/rungroup"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// withDefaults sets the limits that a test has not, so that it does not meet them.
func withDefaults(l Limits) Limits {
	l.OutboxBytes, l.OutboxFrames, l.SendBuffer = cmp.Or(l.OutboxBytes, 256<<10), cmp.Or(l.OutboxFrames, 1024), 64<<10
	l.HTTP, l.Accepts, l.Frames, l.Bytes, l.Controls, l.Reads = 100, 1000, 1e6, 1e9, 1e6, 1e6
	l.WriteStall, l.HelloWithin, l.Heartbeat, l.HeaderWithin, l.Linger = time.Hour, time.Hour, time.Hour, time.Hour, time.Second
	return l
}

// owner admits everybody.
type owner struct {
	srv      *Server
	handlers chan *counter // of its connections
}

// newOwner creates a server that lasts until the test ends.
func newOwner(t *testing.T, secure *tls.Config) *owner {
	o, group := &owner{handlers: make(chan *counter, 10)}, rungroup.New()
	o.srv = NewServer(Config{
		Owner: o, TLS: secure, Limits: withDefaults(Limits{}), Start: time.Now(), Group: group, Metrics: metrics.New(nil),
		Addresses: ratelimit.NewAddresses(ratelimit.AddressConfig{
			HTTP: 100, Admits: 100, Exempt: netip.Addr.IsLoopback, Rejected: func(string) {}, Warn: func(netip.Addr, string) bool { return true },
		}),
	})
	t.Cleanup(func() {
		group.Close()
		group.Stop()
		o.srv.Free()
	})
	return o
}

func (o *owner) ServeHTTP(w http.ResponseWriter, r *http.Request)   { o.srv.Upgrade(w, r) }
func (*owner) Admit(*http.Request, netip.Addr) ([]byte, *Rejection) { return nil, nil }
func (*owner) AwaitSlot(context.Context, netip.Addr) *Rejection     { return nil }
func (*owner) Release(netip.Addr)                                   {}
func (*owner) Connections() int                                     { return 0 }

func (o *owner) NewConn() *Conn {
	h := new(counter)
	h.SetHandler(h)
	o.handlers <- h
	return &h.Conn
}

// counter is a Handler that counts messages.
type counter struct {
	Conn
	messages atomic.Int64
}

func (h *counter) Handle([]byte) error {
	if h.AwaitsHello() {
		h.Greet()
	}
	h.messages.Add(1)
	return nil
}

func (*counter) Opened() bool              { return true }
func (*counter) Ponged() bool              { return false }
func (*counter) FloodGrace() time.Duration { return 0 }
func (*counter) OwedWritten()              {}
func (*counter) Ending(error)              {}
func (*counter) Closed()                   {}
func (*counter) Describe(*zerolog.Event)   {}

// socketPair returns the ends of a TCP connection that lasts until the test ends.
func socketPair(t *testing.T) (near, far net.Conn) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = ln.Close() }()
	if far, err = net.Dial("tcp", ln.Addr().String()); err == nil {
		near, err = ln.Accept()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = near.Close(), far.Close() })
	return near, far
}

// adoptConns returns greeted connections that nothing reads, and their clients' ends.
func adoptConns(t *testing.T, n int) (conns []*Conn, clients []net.Conn) {
	t.Helper()
	srv := newOwner(t, nil).srv
	for range n {
		near, far := socketPair(t)
		c := srv.adopt(near, netip.Addr{})
		c.Greet()
		t.Cleanup(func() { c.waitForWriter(); c.closeSocket() })
		conns, clients = append(conns, c), append(clients, far)
	}
	return conns, clients
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
