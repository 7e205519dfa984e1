// Package localnet replaces loopback for tests that run in a [testing/synctest] bubble, where a real socket would stop
// the clock. Each test has a network of its own, without faults, that ends with the test.
package localnet

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/limpet-games/limpet/test/support/simnet"
)

// network is one test's network.
type network struct {
	*simnet.Network
	machines atomic.Int32
	client   *simnet.Process // what Dial dials from
}

var (
	mu       sync.Mutex
	networks = map[testing.TB]*network{} // guarded by mu
)

func of(t testing.TB) *network {
	mu.Lock()
	defer mu.Unlock()
	n := networks[t]
	if n == nil {
		if time.Now().Year() != 2000 { // where a bubble's clock starts
			t.Fatal("localnet is used outside of synctest.Test")
		}
		n = &network{Network: simnet.New(1)}
		n.client = n.Process("127.0.0.1")
		networks[t] = n
		t.Cleanup(func() {
			time.Sleep(time.Minute) // for what ends by a timeout, like memberlist's last probe: the clock stops with the test
			mu.Lock()
			defer mu.Unlock()
			delete(networks, t)
		})
	}
	return n
}

// SetDelay makes all traffic of the test take between d and twice d, one way.
func SetDelay(t testing.TB, d time.Duration) { of(t).SetDelay(d) }

// Machine has a loopback address of its own. It implements daemon.Network.
type Machine struct {
	*simnet.Process
	lastPort atomic.Int32
}

// NewMachine adds a machine to the test's network.
func NewMachine(t testing.TB) *Machine {
	n := of(t)
	i := n.machines.Add(1)
	return &Machine{Process: n.Process(fmt.Sprintf("127.1.%d.%d", i/256, i%256))}
}

// AnyPort returns the machine's address with port 0.
func (m *Machine) AnyPort() string { return net.JoinHostPort(m.IP(), "0") }

// port returns the port of addr, or a free one if that is 0.
func (m *Machine) port(addr string) int {
	if port := netip.MustParseAddrPort(addr).Port(); port != 0 {
		return int(port)
	}
	return 20000 + int(m.lastPort.Add(1))
}

// Listen accepts connections at the port of addr, which has the form IP:PORT. It never fails.
func (m *Machine) Listen(addr string) (net.Listener, error) {
	return m.Process.Listen(m.port(addr)), nil
}

// Gossip returns a transport for memberlist at the port of addr.
func (m *Machine) Gossip(addr string) memberlist.Transport { return m.Process.Gossip(m.port(addr)) }

// Listen accepts connections on a new machine.
func Listen(t testing.TB) net.Listener { return NewMachine(t).Process.Listen(80) }

// Dialer returns a function that connects to addresses of the test's network.
func Dialer(t testing.TB) func(ctx context.Context, addr string) (net.Conn, error) {
	return of(t).client.Dial
}

// NetDialer is [Dialer] with the signature of [net.Dialer.DialContext].
func NetDialer(t testing.TB) func(ctx context.Context, network, addr string) (net.Conn, error) {
	dial := Dialer(t)
	return func(ctx context.Context, _, addr string) (net.Conn, error) { return dial(ctx, addr) }
}

// RouteHTTP makes [http.DefaultTransport] use the test's network until the test ends. The test must not be parallel.
func RouteHTTP(t testing.TB) {
	previous := http.DefaultTransport
	http.DefaultTransport = &http.Transport{DialContext: NetDialer(t), DisableKeepAlives: true}
	t.Cleanup(func() { http.DefaultTransport = previous })
}

// NewServer is [httptest.NewServer] on the test's network. It calls [RouteHTTP], and closes the server with the test.
func NewServer(t testing.TB, h http.Handler) *httptest.Server {
	RouteHTTP(t)
	s := &httptest.Server{Listener: Listen(t), Config: &http.Server{Handler: h}}
	s.Start()
	t.Cleanup(s.Close)
	return s
}
