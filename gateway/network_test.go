package gateway

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/internal/base/cluster/link"
	sys "github.com/limpet-games/limpet/internal/base/sys/socket"
	"github.com/limpet-games/limpet/test/support/simnet"
	"github.com/limpet-games/limpet/test/support/wait"
)

// The harness runs on two networks. In memory, time is virtual, the gateway has its real deadlines, and goroutines read
// and write its connections. On loopback it uses epoll loops and raw writes, as in production, and its deadlines are out
// of reach unless a test sets one. The harness uses loopback except inside the three functions below.

// Build tags set these.
var integration, e2e bool

// simulate runs a test in virtual time.
func simulate(t *testing.T, test func(testing.TB)) {
	t.Parallel()
	inBubble(t, test)
}

// protocolTest runs a test in virtual time and, with the e2e tag, on real sockets too.
func protocolTest(t *testing.T, test func(testing.TB)) { onNetworks(t, e2e, test) }

// socketTest is protocolTest for a mechanism that has code of its own for real sockets. The integration tag runs it
// there, so it must not depend on the machine's speed.
func socketTest(t *testing.T, test func(testing.TB)) { onNetworks(t, integration || e2e, test) }

func onNetworks(t *testing.T, sockets bool, test func(testing.TB)) {
	t.Parallel()
	if sockets {
		t.Run("sockets", func(t *testing.T) { test(t) })
	}
	inBubble(t, test)
}

func inBubble(t *testing.T, test func(testing.TB)) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Second) }) // see TestMain
		n := simnet.New(1)
		test(&memory{TB: t, net: n, proc: n.Process("127.0.0.1"), buffers: map[string]int{}})
	})
}

// network is what differs between the two.
type network interface {
	// listen listens at an address; port 0 picks one. buffer is the send buffer that the gateway will ask for, or 0.
	listen(addr string, buffer int) (net.Listener, error)
	dial(ctx context.Context, addr string) (net.Conn, error)
	// patience bounds every wait.
	patience() time.Duration
	// settle lets what has been sent be handled, where that can be known.
	settle()
	configure(*Config)
	configureLink(*link.Config)
}

func networkOf(t testing.TB) network {
	if m, ok := t.(*memory); ok {
		return m
	}
	return loopback{t}
}

// memory is a test in a bubble, and its network. All ends are at 127.0.0.1, as on loopback.
type memory struct {
	testing.TB
	net  *simnet.Network
	proc *simnet.Process

	mu      sync.Mutex
	buffers map[string]int // by the address of a listener
}

func (m *memory) listen(addr string, buffer int) (net.Listener, error) {
	at, err := netip.ParseAddrPort(addr)
	if err != nil {
		return nil, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	port := int(at.Port())
	if port == 0 {
		port = 7000 + len(m.buffers)
	}
	ln := m.proc.Listen(port)
	m.buffers[ln.Addr().String()] = 2 * buffer // as Linux does
	return ln, nil
}

func (m *memory) dial(ctx context.Context, addr string) (net.Conn, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.net.SetBuffer(cmp.Or(m.buffers[addr], simnet.DefaultBuffer))
	return m.proc.Dial(ctx, addr)
}

func (*memory) patience() time.Duration { return 10 * time.Second }

// Virtual time passes only when all goroutines are blocked.
func (*memory) settle() { time.Sleep(time.Microsecond) }

// Clients that read late are not cut, unless a test says so.
func (*memory) configure(c *Config) { c.timeouts, c.Limits.WriteStall = defaultTimeouts, time.Minute }

func (m *memory) configureLink(c *link.Config) { c.Dial = m.dial }

// loopback is the real network.
type loopback struct{ t testing.TB }

// never is a deadline that no test reaches.
const never = time.Hour

func (loopback) listen(addr string, _ int) (net.Listener, error) { return net.Listen("tcp", addr) }

func (loopback) dial(ctx context.Context, addr string) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "tcp", addr)
}

// Only a test that hangs waits this long.
func (loopback) patience() time.Duration { return 2 * time.Minute }

func (loopback) settle() {}

func (l loopback) configure(c *Config) {
	c.Limits = Limits{
		FloodAfter: never, WriteStall: never, HelloWithin: never, Heartbeat: never, JoinWithin: never,
		KindsWithin: never, Linger: never, CutOff: never, FindFor: never,
	}
	c.timeouts = timeouts{
		header: never, httpIdle: never, redial: never, vacate: never,
		pathCheck: 0, // the tests' players answer pings only while they read
	}
	c.Batcher, _ = sys.NewBatcher(2) // nil where the system has no io_uring
	l.t.Cleanup(c.Batcher.Close)
}

func (loopback) configureLink(c *link.Config) { c.Heartbeat, c.DialTimeout = never, never }

// virtual reports whether a test runs in virtual time.
func virtual(t testing.TB) bool {
	_, ok := t.(*memory)
	return ok
}

// deadline returns the time at which a wait that begins now has failed.
func deadline(t testing.TB) time.Time { return time.Now().Add(networkOf(t).patience()) }

// until waits for a condition, with the timeout of the test's network.
func until(t testing.TB, what string, ok func() bool) {
	t.Helper()
	wait.Within(t, what, networkOf(t).patience(), ok)
}

// listen listens at a free port.
func listen(t testing.TB, buffer int) net.Listener {
	t.Helper()
	ln, err := networkOf(t).listen("127.0.0.1:0", buffer)
	if err != nil {
		t.Fatal(err)
	}
	return ln
}

func newMesh(t testing.TB, self string) *link.Mesh {
	cfg := link.Config{Self: self, Cluster: "test"}
	networkOf(t).configureLink(&cfg)
	return link.New(cfg)
}

// setReadBuffer bounds what the kernel takes for a client. In memory the gateway's send buffer is the only one.
func setReadBuffer(t testing.TB, nc net.Conn, bytes int) {
	t.Helper()
	if c, ok := nc.(*net.TCPConn); ok {
		if err := c.SetReadBuffer(bytes); err != nil {
			t.Fatal(err)
		}
	}
}
