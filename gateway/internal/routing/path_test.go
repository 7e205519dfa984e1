package routing

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"testing"
	"time"
	"unsafe"

	"github.com/gorilla/websocket"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/gateway/internal/metrics"
	"github.com/limpet-games/limpet/gateway/internal/ratelimit"
	"github.com/limpet-games/limpet/gateway/internal/resumetoken"
	"github.com/limpet-games/limpet/gateway/internal/rungroup"
	"github.com/limpet-games/limpet/gateway/internal/socket"
	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/base/peer"
	sys "github.com/limpet-games/limpet/internal/base/sys/socket"
	"github.com/limpet-games/limpet/wire"
)

const room = wire.RoomID("chat/r1")

// path is a route with members on real sockets, and a link to a host that ignores what comes. The test calls the router's
// handlers, and ends their batches.
type path struct {
	far     []net.Conn // the clients' ends
	router  *Router
	sockets *socket.Server
	link    *link.Link
	route   *route
	clients []*Client
	opened  chan *Client
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// serve calls run with a listener and a context that last until the test ends, and returns the address.
func serve(t testing.TB, run func(context.Context, net.Listener) error) string {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	var running sync.WaitGroup
	running.Go(func() { _ = run(t.Context(), ln) })
	t.Cleanup(running.Wait)
	return ln.Addr().String()
}

// dialHost returns a link to a new process with the name h#1.
func dialHost(t testing.TB) *link.Link {
	newMesh := func(self string) *link.Mesh {
		return link.New(link.Config{Self: self, Cluster: "test", Heartbeat: time.Hour, DialTimeout: time.Hour})
	}
	own := newMesh("gateway#1")
	serve(t, own.Run)
	l, err := own.Link(t.Context(), "h#1", serve(t, newMesh("h#1").Run))
	must(t, err)
	return l
}

// newPath returns a path whose clients read and drop all output, or read nothing.
func newPath(t testing.TB, members int, clientsRead bool) *path {
	t.Helper()
	p, group, m, start := &path{link: dialHost(t), opened: make(chan *Client, 1)}, rungroup.New(), metrics.New(nil), time.Now()
	p.router = New(Config{
		Mesh: link.New(link.Config{Self: "gateway#1"}), Limits: Limits{Routes: 1}, Start: start, Group: group, Metrics: m,
	})
	p.sockets = socket.NewServer(socket.Config{
		Owner: p, Start: start, Group: group, Metrics: m, Batcher: newBatcher(t),
		Addresses: ratelimit.NewAddresses(ratelimit.AddressConfig{HTTP: 100, Admits: 100, Exempt: netip.Addr.IsLoopback}),
		Limits: socket.Limits{
			HTTP: 100, Accepts: 1e6, Reads: 100, OutboxBytes: 256 << 10, OutboxFrames: 1024, SendBuffer: 64 << 10,
			WriteStall: time.Hour, HeaderWithin: time.Hour,
		},
	})
	t.Cleanup(func() {
		group.Close()
		group.Stop()
		p.sockets.Free()
	})
	addr := serve(t, p.sockets.Serve)
	r, err := p.router.routes.lock(room)
	must(t, err)
	defer r.mu.Unlock()
	must(t, r.bindLocked(newHostLink(p.link), directory.Location{Room: room, Node: "h#1", Epoch: 10}))
	p.route = r
	for i := range members {
		far, _, err := (&websocket.Dialer{Subprotocols: []string{wire.Subprotocol}}).Dial("ws://"+addr, nil)
		must(t, err)
		t.Cleanup(func() { _ = far.Close() })
		if p.far = append(p.far, far.NetConn()); clientsRead {
			go func() { _, _ = io.Copy(io.Discard, far.NetConn()) }()
		}
		s := &session{conn: <-p.opened, route: r, member: wire.MemberID(i + 1), generation: 1}
		r.members[s.member] = s
		r.setStateLocked(s, live)
		s.conn.sessions, p.clients = s, append(p.clients, s.conn)
	}
	return p
}

func newBatcher(t testing.TB) *sys.Batcher {
	b, _ := sys.NewBatcher(2) // nil where the system has no io_uring
	t.Cleanup(b.Close)
	return b
}

func (p *path) ServeHTTP(w http.ResponseWriter, r *http.Request)          { p.sockets.Upgrade(w, r) }
func (*path) Admit(*http.Request, netip.Addr) ([]byte, *socket.Rejection) { return nil, nil }
func (*path) AwaitSlot(context.Context, netip.Addr) *socket.Rejection     { return nil }
func (*path) Release(netip.Addr)                                          {}
func (*path) Connections() int                                            { return 0 }

func (p *path) NewConn() *socket.Conn {
	c := &player{opened: p.opened}
	c.Init(c)
	return &c.Conn
}

// player is a client that sends nothing.
type player struct {
	Client
	opened chan<- *Client
}

func (c *player) Opened() bool {
	c.opened <- &c.Client
	return true
}

func (*player) Handle([]byte) error                                   { return nil }
func (*player) Ponged() bool                                          { return false }
func (*player) FloodGrace() time.Duration                             { return 0 }
func (*player) Ending(error)                                          {}
func (*player) Closed()                                               {}
func (*player) Describe(*zerolog.Event)                               {}
func (*player) Identity() (string, []byte)                            { return "", nil }
func (*player) MayBeIn(wire.RoomID) bool                              { return true }
func (*player) IssueToken(resumetoken.Token, string) []byte           { return nil }
func (*player) Note(history.What, wire.RoomID, wire.MemberID, string) {}

func (p *path) output(size int) []byte {
	m := wire.Message{Type: wire.TypeMessage, Handle: p.route.handle, Seq: 1, Payload: make([]byte, size)}
	return m.Append(peer.AppendOutputHead(nil, p.route.handle, 10, peer.ToAll, nil))
}

func BenchmarkFanOut50(b *testing.B) {
	p := newPath(b, 50, true)
	out := p.output(256)
	b.ReportAllocs()
	for b.Loop() {
		p.router.onOutput(p.link, out)
		p.route.host.batch.Flush()
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/50, "ns/delivery")
}

// Who misses a message hears nothing of the room from then on, in the same batch too: an ack that counts the message would
// tell the client that it was lost.
func TestNothingFollowsWhatWasPassedOver(t *testing.T) {
	p := newPath(t, 1, false)
	m := p.router.metrics
	for testutil.ToFloat64(m.Behind) == 0 {
		p.router.onOutput(p.link, p.output(32<<10))
	}
	queued := testutil.ToFloat64(m.BytesOut)

	one := peer.Who{Handle: p.route.handle, Member: 1, Generation: 1}
	tell := wire.Message{Type: wire.TypeMessage, Handle: p.route.handle, Seq: 2}.Append(peer.AppendTell(nil, one))
	p.router.onAcks(p.link, peer.MemberAck{Member: 1, Count: 15}.Append(peer.AppendAcksHead(nil, p.route.handle, 10)))
	p.router.routeHandler((*route).onTellLocked)(p.link, tell)
	p.router.onOutput(p.link, p.output(8))
	if more := testutil.ToFloat64(m.BytesOut) - queued; more != 0 {
		t.Errorf("%v more bytes were queued", more)
	}
}

// Two nodes that dial each other at once have two links, and nothing orders the attaches on them.
func TestRouteKeepsToOneLinkOfAHost(t *testing.T) {
	p := newPath(t, 1, true)
	rec := &recovery{router: p.router, route: p.route}
	must(t, rec.bind(newHostLink(dialHost(t)), directory.Location{Room: room, Node: "h#1", Epoch: 11}))
	if p.route.host.link != p.link {
		t.Error("the route has changed to the second link")
	}
}

// There may be hundreds of thousands.
func TestSessionsAreSmall(t *testing.T) {
	if size := unsafe.Sizeof(session{}); size > 96 {
		t.Errorf("a session takes %d bytes, want at most 96", size)
	}
}

func TestProbeRoundsWrapAround(t *testing.T) {
	for round, due := range map[uint8]bool{0xff: false, 0: false, 1: true, 2: true, 0x80: true} {
		if s := (session{probeRound: 1}); s.probeDue(round) != due {
			t.Errorf("round %#x: want %v", round, due)
		}
	}
}
