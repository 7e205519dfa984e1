//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/kinds/ledger"
	"github.com/limpet-games/limpet/wire"
)

// A guest is a client of one gateway whose connection a test brings into some state.
type guest struct {
	*client.Client
	nc atomic.Pointer[heldConn]

	mu      sync.Mutex
	heard   map[string][]uint64 // by sender: the numbers of inputs that rooms told of; guarded by mu
	trouble []string            // what else happened; guarded by mu
}

// heldConn is a connection that a test can hold up.
type heldConn struct {
	net.Conn
	slow atomic.Bool              // it is read at some 50 kB a second
	cut  atomic.Pointer[halfSent] // the next message stops half-way
}

type halfSent struct{ stopped, goOn chan struct{} }

func (c *heldConn) Read(b []byte) (int, error) {
	if c.slow.Load() {
		time.Sleep(10 * time.Millisecond)
		b = b[:min(len(b), 512)]
	}
	return c.Conn.Read(b)
}

func (c *heldConn) Write(b []byte) (int, error) {
	h := c.cut.Swap(nil)
	if h == nil {
		return c.Conn.Write(b)
	}
	n, err := c.Conn.Write(b[:len(b)/2])
	if err != nil {
		return n, err
	}
	close(h.stopped)
	<-h.goOn
	m, err := c.Conn.Write(b[n:])
	return n + m, err
}

func newGuest(ctx context.Context, t *testing.T, url string) *guest {
	t.Helper()
	g := &guest{heard: map[string][]uint64{}}
	small := net.Dialer{Control: func(_, _ string, raw syscall.RawConn) error {
		return raw.Control(func(fd uintptr) { syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF, 4096) })
	}}
	c, err := client.Dial(ctx, client.Config{URLs: []string{url}, OnEvent: g.told, NetDial: func(ctx context.Context, network, addr string) (net.Conn, error) {
		if g.nc.Load() != nil { // the client would replace a connection that the test holds up
			return nil, syscall.ECONNREFUSED
		}
		nc, err := small.DialContext(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		held := &heldConn{Conn: nc}
		g.nc.Store(held)
		return held, nil
	}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	g.Client = c
	return g
}

func (g *guest) told(_ *client.Room, e client.Event) {
	g.mu.Lock()
	defer g.mu.Unlock()
	switch e := e.(type) {
	case *client.Message:
		var n ledger.Note
		if json.Unmarshal(e.Payload, &n) == nil && n.N > 0 {
			g.heard[n.Client] = append(g.heard[n.Client], n.N)
		}
	case *client.Joined, *client.Ack, *client.Attached, *client.Waiting, *client.Store:
	default:
		g.trouble = append(g.trouble, fmt.Sprintf("%T%+v", e, e))
	}
}

func (g *guest) join(ctx context.Context, t *testing.T, room string) *client.Room {
	t.Helper()
	r, err := g.Join(ctx, wire.ModeJoinOrCreate, "ledger", room, nil)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func sendNote(t *testing.T, r *client.Room, name string, n uint64) {
	t.Helper()
	b, err := json.Marshal(ledger.Input{Client: name, N: n})
	if err == nil {
		_, err = r.Send(b)
	}
	if err != nil {
		t.Error(err)
	}
}

// hears waits until the guest has heard of a sender's inputs 1 to n, each once and in order, and wants that nothing else
// has happened to it.
func (g *guest) hears(ctx context.Context, t *testing.T, what, sender string, n uint64) {
	t.Helper()
	heard := func() []uint64 {
		g.mu.Lock()
		defer g.mu.Unlock()
		return slices.Clone(g.heard[sender])
	}
	for uint64(len(heard())) < n && ctx.Err() == nil {
		cluster.Sleep(ctx, 5*time.Millisecond)
	}
	if err := inOrderOnce(heard(), n); err != nil {
		t.Errorf("%s: of %.8s: %v", what, sender, err)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.trouble) > 0 {
		t.Errorf("%s: was told %v", what, g.trouble)
	}
}

// states bring connections to a gateway into the states in which a restart may find them. Each returns what shows that
// the connection went on.
var states = map[string]func(ctx context.Context, t *testing.T, g *cluster.Process, url, what string) (after func()){
	"idle": func(ctx context.Context, t *testing.T, _ *cluster.Process, url, what string) func() {
		g := newGuest(ctx, t, url)
		return func() {
			sendNote(t, g.join(ctx, t, what), what, 1)
			g.hears(ctx, t, what, what, 1)
		}
	},
	"two-rooms": func(ctx context.Context, t *testing.T, _ *cluster.Process, url, what string) func() {
		g := newGuest(ctx, t, url)
		one, two := g.join(ctx, t, what+"-one"), g.join(ctx, t, what+"-two")
		stop, stopped := make(chan struct{}), make(chan uint64)
		go func() {
			n := uint64(0)
			for ; ; time.Sleep(20 * time.Millisecond) {
				select {
				case <-stop:
					stopped <- n
					return
				default:
					n++
					sendNote(t, one, what+"-one", n)
					sendNote(t, two, what+"-two", n)
				}
			}
		}()
		return func() {
			close(stop)
			n := <-stopped
			g.hears(ctx, t, what, what+"-one", n)
			g.hears(ctx, t, what, what+"-two", n)
		}
	},
	"watching": func(ctx context.Context, t *testing.T, _ *cluster.Process, url, what string) func() {
		g, life := newGuest(ctx, t, url), t.Context()
		shown := make(chan client.Page, 64)
		go g.Watch(life, "idle-a", client.Query{}, func(p client.Page) { shown <- p })
		was := len((<-shown).Rooms)
		return func() {
			if _, err := g.Join(ctx, wire.ModeJoinOrCreate, "idle-a", what, nil); err != nil {
				t.Fatal(err)
			}
			for {
				select {
				case p := <-shown:
					if len(p.Rooms) > was {
						g.hears(ctx, t, what, "", 0)
						return
					}
				case <-ctx.Done():
					t.Fatalf("%s: a new room is not shown", what)
				}
			}
		}
	},
	"half-message": func(ctx context.Context, t *testing.T, _ *cluster.Process, url, what string) func() {
		g := newGuest(ctx, t, url)
		r := g.join(ctx, t, what)
		half := &halfSent{make(chan struct{}), make(chan struct{})}
		g.nc.Load().cut.Store(half)
		sendNote(t, r, what, 1)
		<-half.stopped
		sendNote(t, r, what, 2)
		return func() {
			close(half.goOn)
			g.hears(ctx, t, what, what, 2)
		}
	},
	"slow-reader": func(ctx context.Context, t *testing.T, p *cluster.Process, url, what string) func() {
		const each = 12 // messages of 10 kB: more than the kernel takes, less than the gateway keeps
		g, one, two := newGuest(ctx, t, url), newGuest(ctx, t, url), newGuest(ctx, t, url)
		g.join(ctx, t, what)
		was := metric(ctx, t, p, "limpet_gateway_socket_waits_total")
		g.nc.Load().slow.Store(true)
		for name, by := range map[string]*guest{"1": one, "2": two} {
			r := by.join(ctx, t, what)
			for n := range uint64(each) {
				sendNote(t, r, name+strings.Repeat("x", 10_000), n+1)
			}
		}
		for metric(ctx, t, p, "limpet_gateway_socket_waits_total") == was && ctx.Err() == nil {
			cluster.Sleep(ctx, time.Millisecond)
		}
		return func() {
			g.nc.Load().slow.Store(false)
			g.hears(ctx, t, what, "1"+strings.Repeat("x", 10_000), each)
			g.hears(ctx, t, what, "2"+strings.Repeat("x", 10_000), each)
		}
	},
	"no-hello": func(ctx context.Context, t *testing.T, _ *cluster.Process, url, what string) func() {
		ws := upgrade(ctx, t, url, nil)
		return func() { greet(t, ws, what) }
	},
	"no-handshake": func(ctx context.Context, t *testing.T, _ *cluster.Process, url, what string) func() {
		nc, err := new(net.Dialer).DialContext(ctx, "tcp", strings.TrimPrefix(url, "ws://"))
		if err != nil {
			t.Fatal(err)
		}
		return func() { greet(t, upgrade(ctx, t, url, nc), what) }
	},
}

// upgrade makes a WebSocket over nc, or over a connection of its own. Nil if that fails.
func upgrade(ctx context.Context, t *testing.T, url string, nc net.Conn) *websocket.Conn {
	d := websocket.Dialer{Subprotocols: []string{wire.Subprotocol}}
	if nc != nil {
		d.NetDial = func(string, string) (net.Conn, error) { return nc, nil }
	}
	ws, resp, err := d.DialContext(ctx, url, http.Header{})
	if err != nil {
		text := []byte("no answer")
		if resp != nil {
			text, _ = io.ReadAll(resp.Body)
		}
		t.Errorf("handshake: %v: %s", err, text)
		return nil
	}
	t.Cleanup(func() { ws.Close() })
	return ws
}

// greet wants a welcome for a hello.
func greet(t *testing.T, ws *websocket.Conn, what string) {
	if ws == nil {
		return
	}
	err := ws.WriteMessage(websocket.BinaryMessage, wire.Hello{Minor: wire.Minor, Instance: wire.Instance{1}}.Append(nil))
	if err != nil {
		t.Errorf("%s: %v", what, err)
		return
	}
	if _, b, err := ws.ReadMessage(); err != nil || wire.TypeOf(b) != wire.TypeWelcome {
		t.Errorf("%s: answered % x, %v", what, b, err)
	}
}
