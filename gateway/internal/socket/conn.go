package socket

import (
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"
	"unsafe"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/gateway/internal/flow"
	"github.com/limpet-games/limpet/gateway/internal/ratelimit"
	"github.com/limpet-games/limpet/internal/base/sys/prefetch"
	"github.com/limpet-games/limpet/wire"
)

// Conn is a client's connection. A loop reads it as long as only whole messages arrive; otherwise the goroutine of run
// does. Whichever reads it is its reader, and calls its Handler.
type Conn struct {
	// Every delivery uses the first two fields. They are adjacent because, with thousands of connections, each access is
	// a cache miss.
	Out Outbox
	srv *Server // static, like handler

	loop     uint8         // number in loopPool, from 1; 0 if a goroutine always reads; static
	onLoop   bool          // the loop is reading, so nothing may block; owned by the reader
	lastRead atomic.Uint32 // time of the last message, in ms since Config.Start
	handler  Handler

	extra atomic.Pointer[connExtra] // allocated on first use

	// Owned by the reader.
	pending *pendingConn // nil after the hello
	reads   ratelimit.Bucket
	bytes   ratelimit.Bucket
	frames  ratelimit.Bucket

	waiter atomic.Pointer[waiter] // nil while the loop reads; set by the reader
	from   address                // the client's, static after the handshake; until then the peer's
}

// Handler receives the events of a WebSocket.
type Handler interface {
	// Opened reports that the handshake has succeeded. If it returns false, it has freed the connection's slot, and no
	// other method is called.
	Opened() bool
	// Handle handles a message, which is valid during the call. It must not block while Conn.OnLoop; for a hello, it
	// may return ErrWouldBlock instead. Any other error ends the connection.
	Handle(msg []byte) error
	// Ponged handles a WebSocket pong, and reports whether it answers a Batch.Probe. The reader calls it.
	Ponged() bool
	// FloodGrace returns how long the client may exceed its rate limits.
	FloodGrace() time.Duration
	// OwedWritten reports that the frame which Outbox.DropDeltas has queued is written. No lock is held.
	OwedWritten()
	// Ending reports that nothing more is read or queued, because of err. Closed follows once the socket is closed.
	Ending(err error)
	Closed()
	// Describe adds the connection to a log line.
	Describe(*zerolog.Event)
}

// connExtra holds the fields that few connections need, to keep Conn small.
type connExtra struct {
	writers     sync.WaitGroup // the goroutine that waits for a full socket; started under Out.mu
	pathChecked atomic.Int64   // see pathCheckedAt
	stall       stallWatch
	path        *flow.Path // nil while there is little output; guarded by Out.mu

	code   atomic.Uint32 // the close code, once it is decided
	cutOff atomic.Bool   // see CutOff

	// For WhyEnded; nil if that has not happened.
	closedFor atomic.Pointer[closeError]
	sentAway  atomic.Pointer[sentAway]

	// Owned by the reader.
	debt     time.Duration // time to wait before the next message is read
	limited  time.Duration // start of the current flood, since Config.Start; 0 if none
	owed     time.Duration // when the client was last throttled, since Config.Start
	controls ratelimit.Bucket
}

// ensureExtra returns the connection's connExtra, allocating it if necessary.
func (c *Conn) ensureExtra() *connExtra {
	if c.extra.Load() == nil {
		c.extra.CompareAndSwap(nil, new(connExtra))
	}
	return c.extra.Load()
}

// debt returns how long to wait before the next message is read.
func (c *Conn) debt() time.Duration {
	if e := c.extra.Load(); e != nil {
		return e.debt
	}
	return 0
}

// SetHandler is for Owner.NewConn.
func (c *Conn) SetHandler(h Handler) { c.handler = h }

// Handler returns the connection's handler.
func (c *Conn) Handler() Handler { return c.handler }

// Addr returns the client's address, or the zero address if it is not known.
func (c *Conn) Addr() netip.Addr { return c.from.addr() }

// OnLoop reports whether an event loop is reading the connection. Only the reader may call it.
func (c *Conn) OnLoop() bool { return c.onLoop }

// Prefetch loads what a delivery uses into the CPU's cache.
func (c *Conn) Prefetch() { prefetch.Bytes(unsafe.Pointer(c), unsafe.Offsetof(c.loop)) }

func (srv *Server) newConn(from netip.Addr) *Conn {
	c := srv.cfg.Owner.NewConn()
	c.srv, c.from = srv, addressOf(from)
	return c
}

// adopt returns the Conn for a connection that the HTTP server has upgraded.
func (srv *Server) adopt(nc net.Conn, from netip.Addr) *Conn {
	c := srv.newConn(from)
	c.pending = &pendingConn{c: c}
	c.ensureWaiter().nc.Store(&nc)
	if c.Out.open(c, nc) {
		c.loop = srv.loops.assign()
	}
	c.Touch(time.Now())
	return c
}

// Put queues one of this gateway's own frames and releases it.
func (c *Conn) Put(f *Frame) {
	f.Count(c.srv.metrics, 1)
	if _, over := c.Out.put(f); over {
		c.Close(wire.CloseSlow, slowText)
	}
	f.Release()
}

// SendNow queues a frame and flushes the outbox. It is for frames outside a link's batch.
func (c *Conn) SendNow(f *Frame) {
	c.Put(f)
	c.Out.flush()
}

// SendError sends an error frame.
func (c *Conn) SendError(ref uint32, h wire.Handle, e *wire.Error) {
	c.SendNow(Encode(wire.ErrorFrame{Ref: ref, Handle: h, Error: *e}))
}

// Touch records a sign of life.
func (c *Conn) Touch(now time.Time) { c.lastRead.Store(uint32(c.Since(now).Milliseconds())) }

// Since converts a time to the form that connections store: the duration since Config.Start.
func (c *Conn) Since(now time.Time) time.Duration { return now.Sub(c.srv.start) }

// Idle returns the time since the client's last message. It is correct for up to 24 days.
func (c *Conn) Idle() time.Duration { return c.IdleAt(time.Now()) }

// IdleAt is like Idle at the given time. It is negative if a message has arrived since.
func (c *Conn) IdleAt(now time.Time) time.Duration {
	return time.Duration(int32(uint32(c.Since(now).Milliseconds())-c.lastRead.Load())) * time.Millisecond
}
