package link

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"runtime/pprof"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"
	"golang.org/x/sync/singleflight"

	"github.com/limpet-games/limpet/internal/base/cluster/certs"
	"github.com/limpet-games/limpet/internal/base/cluster/clock"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/base/sys/quiet"
	"github.com/limpet-games/limpet/internal/base/sys/timer"
)

// Config configures a mesh.
type Config struct {
	Self        string        // this process, NAME#BOOT
	Cluster     string        // must be the same at both ends
	Identity    *certs.Links  // for mTLS; if nil, links are unencrypted and unauthenticated
	QueueBytes  int           // unsent bytes per link above which Send returns ErrFull; default 16 MiB
	MaxCalls    int           // maximum concurrent calls from one peer; others fail with CodeBusy; default 4096
	MaxLinks    int           // maximum links; further ones are rejected; default 4096
	Heartbeat   time.Duration // interval; a link closes after four without traffic; default 500 ms
	DialTimeout time.Duration // timeout of a dial, and of a handshake; default 1 s
	Local       bool          // move links to processes on this machine to shared memory, if they agree
	// Dial connects to an address; nil means TCP. It must return ECONNREFUSED if no process listens there.
	Dial func(ctx context.Context, addr string) (net.Conn, error)

	Log     zerolog.Logger
	Metrics prometheus.Registerer // may be nil
	Alarms  *timer.Clock          // for heartbeats and delays; must outlive the mesh; nil uses Go's timers
}

func (c *Config) setDefaults() {
	c.QueueBytes = cmp.Or(c.QueueBytes, 16<<20)
	c.MaxCalls = cmp.Or(c.MaxCalls, 4096)
	c.MaxLinks = cmp.Or(c.MaxLinks, 4096)
	c.Heartbeat = cmp.Or(c.Heartbeat, 500*time.Millisecond)
	c.DialTimeout = cmp.Or(c.DialTimeout, time.Second)
	if c.Dial == nil {
		c.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			var d net.Dialer
			return d.DialContext(ctx, "tcp", addr)
		}
	}
}

// CallHandler handles a call in its own goroutine. ctx is done at the caller's deadline or when the link closes. The
// handler may retain body.
type CallHandler func(ctx context.Context, from *Link, body []byte) ([]byte, error)

// QuickHandler handles a call on the link's reader goroutine, so it must not block. It returns false to pass the call
// to the kind's CallHandler. body is valid only during the call. The handler appends its response to reply.
type QuickHandler func(from *Link, body, reply []byte) (answer []byte, ok bool, err error)

// MessageHandler handles one-way messages in order on the link's reader goroutine, so it must not block. body is valid
// only during the call.
type MessageHandler func(from *Link, body []byte)

// Mesh owns the links of a process. Register its handlers before Run.
type Mesh struct {
	cfg     Config
	metrics metrics
	dials   singleflight.Group
	clock   *clock.Clock

	// Rate-limited loggers. Peers can cause these events at any rate, for example by dialing a previous process at this
	// address.
	dialFailed, refused, up, down zerolog.Logger

	// Immutable after Run has started.
	calls      [256]CallHandler
	quick      [256]QuickHandler
	messages   [256]MessageHandler
	only       [256]string // the only role that may send a kind; empty for any
	onBatch    []func(*Link)
	onDown     []func(*Link, error)
	batchBytes int // see BatchUpTo

	ctx    context.Context // canceled when the mesh closes
	cancel context.CancelCauseFunc
	labels atomic.Pointer[context.Context] // the context of Run
	wg     sync.WaitGroup                  // every goroutine of every link

	answers sync.Pool // of chan answer

	mu     sync.Mutex
	links  map[string][]*Link // by peer; guarded by mu
	total  int                // guarded by mu
	closed bool               // guarded by mu
}

const quietFor = 10 * time.Second // period of the log rate limits

// New returns a mesh without links.
func New(cfg Config) *Mesh {
	cfg.setDefaults()
	m := &Mesh{cfg: cfg, links: map[string][]*Link{}, metrics: newMetrics(cfg.Metrics), clock: clock.New(cfg.Log, cfg.Metrics),
		dialFailed: quiet.Log(cfg.Log, 4, quietFor), refused: quiet.Log(cfg.Log, 4, quietFor),
		up: quiet.Log(cfg.Log, 20, quietFor), down: quiet.Log(cfg.Log, 20, quietFor)}
	m.ctx, m.cancel = context.WithCancelCause(context.Background())
	return m
}

// Self returns this process as NAME#BOOT.
func (m *Mesh) Self() string { return m.cfg.Self }

// OnCall registers the handler for a kind of call.
func (m *Mesh) OnCall(kind uint8, h CallHandler) {
	if kind < firstFree || m.calls[kind] != nil {
		panic(fmt.Sprintf("link: call kind %#x is already registered", kind))
	}
	m.calls[kind] = h
}

// OnQuickCall registers two handlers for a kind of call. h receives the calls that quick declines.
func (m *Mesh) OnQuickCall(kind uint8, quick QuickHandler, h CallHandler) {
	m.OnCall(kind, h)
	m.quick[kind] = quick
}

// OnMessage registers the handler for a kind of one-way message.
func (m *Mesh) OnMessage(kind uint8, h MessageHandler) {
	if kind < firstFree || m.messages[kind] != nil {
		panic(fmt.Sprintf("link: message kind %#x is already registered", kind))
	}
	m.messages[kind] = h
}

// Only restricts kinds to processes of one role. Calls from other roles are rejected, and a message from another role
// closes the link. It has no effect without Config.Identity, because roles are then not verified.
func (m *Mesh) Only(role string, kinds ...uint8) {
	for _, k := range kinds {
		m.only[k] = role
	}
}

// OnBatch registers a function that a link's reader calls after it has handled all frames that had arrived.
func (m *Mesh) OnBatch(h func(*Link)) { m.onBatch = append(m.onBatch, h) }

// BatchUpTo lets a batch include all data that has arrived, up to the given size. By default a batch is one socket
// read.
func (m *Mesh) BatchUpTo(bytes int) { m.batchBytes = bytes }

// OnDown registers a function that a link's reader calls once, after the link's last message.
func (m *Mesh) OnDown(h func(l *Link, cause error)) { m.onDown = append(m.onDown, h) }

// Run serves inbound links on ln until ctx is done. It then closes all links, and returns when their goroutines have
// exited.
func (m *Mesh) Run(ctx context.Context, ln net.Listener) error {
	m.labels.Store(&ctx)
	stop := context.AfterFunc(ctx, func() { ln.Close() })
	defer stop()
	err := m.accept(ctx, ln)
	m.close()
	m.wg.Wait()
	return err
}

func (m *Mesh) accept(ctx context.Context, ln net.Listener) error {
	for {
		conn, err := ln.Accept()
		switch {
		case ctx.Err() != nil:
			if conn != nil {
				conn.Close()
			}
			return nil
		case errors.Is(err, net.ErrClosed):
			return fmt.Errorf("accept links: %w", err)
		case err != nil: // for example, out of file descriptors: pause rather than spin
			m.cfg.Log.Warn().Err(err).Msg("cannot accept link")
			select {
			case <-ctx.Done():
			case <-time.After(50 * time.Millisecond):
			}
		default:
			m.serve(conn)
		}
	}
}

// serve performs the handshake on an inbound connection, and then reads from the link.
func (m *Mesh) serve(conn net.Conn) {
	if !m.trackLink() {
		conn.Close()
		return
	}
	go func() {
		defer m.wg.Done()
		h, err := m.handshakeIn(conn)
		if err != nil {
			conn.Close()
			m.metrics.refused.Inc()
			m.refused.Warn().Err(err).Stringer("from", conn.RemoteAddr()).Msg(reason.LogInboundLinkRejected)
			return
		}
		if l, err := m.add(h); err == nil {
			l.read()
		}
	}()
}

// trackLink makes Run wait for a link's goroutine until wg.Done. It returns false if the mesh is closed or full.
func (m *Mesh) trackLink() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed || m.total >= m.cfg.MaxLinks {
		return false
	}
	m.wg.Add(1)
	return true
}

// add adds a link after its handshake, and starts its writer.
func (m *Mesh) add(h *handshake) (*Link, error) {
	l, peer, conn := newLink(m, h), h.peer, h.conn
	m.mu.Lock()
	if m.closed {
		m.mu.Unlock()
		conn.Close()
		return nil, ErrClosed
	}
	m.links[peer] = append(m.links[peer], l)
	m.total++
	m.wg.Add(1)
	m.mu.Unlock()
	m.metrics.count(l, 1)
	m.up.Info().Str("peer", peer).Str("transport", l.transport()).Msg("link up")
	go m.runLoop(l.write)
	return l, nil
}

// remove removes a link that is down.
func (m *Mesh) remove(l *Link) {
	m.mu.Lock()
	defer m.mu.Unlock()
	ls := m.links[l.peer]
	for i, x := range ls {
		if x == l {
			m.links[l.peer] = append(ls[:i:i], ls[i+1:]...)
			m.total--
			m.metrics.count(l, -1)
		}
	}
	if len(m.links[l.peer]) == 0 {
		delete(m.links, l.peer)
	}
}

func (m *Mesh) close() {
	m.mu.Lock()
	m.closed = true
	var all []*Link
	for _, ls := range m.links {
		all = append(all, ls...)
	}
	m.mu.Unlock()
	m.cancel(ErrClosed)
	for _, l := range all {
		l.Close(ErrClosed)
	}
}

// Up reports whether there is a live link to the node.
func (m *Mesh) Up(node string) bool { return m.liveLink(node) != nil }

func (m *Mesh) liveLink(node string) *Link {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, l := range m.links[node] {
		select {
		case <-l.done:
		default:
			return l
		}
	}
	return nil
}

// Link returns a live link to a node, dialing addr if there is none. Concurrent calls for one node share a dial, which
// continues after its callers have returned.
func (m *Mesh) Link(ctx context.Context, node, addr string) (*Link, error) {
	if l := m.liveLink(node); l != nil {
		return l, nil
	}
	got := m.dials.DoChan(node+"@"+addr, func() (any, error) { return m.dial(node, addr) })
	select {
	case <-ctx.Done():
		return nil, fmt.Errorf("dial %s: %w", node, ctx.Err())
	case r := <-got:
		if r.Err != nil {
			return nil, fmt.Errorf("dial %s: %w", node, r.Err)
		}
		return r.Val.(*Link), nil
	}
}

func (m *Mesh) dial(node, addr string) (*Link, error) {
	if l := m.liveLink(node); l != nil {
		return l, nil
	}
	if !m.trackLink() {
		return nil, ErrClosed
	}
	ctx, cancel := context.WithTimeout(m.ctx, m.cfg.DialTimeout)
	defer cancel()
	conn, err := m.cfg.Dial(ctx, addr)
	if err != nil {
		m.wg.Done()
		return nil, err
	}
	h, err := m.handshakeOut(conn)
	if err != nil && m.ctx.Err() == nil {
		m.dialFailed.Warn().Err(err).Str("node", node).Str("to", addr).Msg(reason.LogOutboundLinkFailed)
	}
	if err == nil && node != "" && h.peer != node {
		err = &OtherNodeError{Want: node, Got: h.peer}
		h.socket.Close() // it may have replaced conn
	}
	if err != nil {
		conn.Close()
		m.wg.Done()
		return nil, err
	}
	l, err := m.add(h)
	if err != nil {
		m.wg.Done()
		return nil, err
	}
	go m.runLoop(l.read)
	return l, nil
}

// runLoop runs one of a link's loops with the profile labels of Run, not those of whichever room dialed it.
func (m *Mesh) runLoop(loop func()) {
	defer m.wg.Done()
	if ctx := m.labels.Load(); ctx != nil {
		pprof.SetGoroutineLabels(*ctx)
	}
	loop()
}
