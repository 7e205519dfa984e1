package gateway

import (
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"
	"unique"

	"github.com/limpet-games/limpet/gateway/internal/flow"
	"github.com/limpet-games/limpet/gateway/internal/ratelimit"
	"github.com/limpet-games/limpet/wire"
	"github.com/limpet-games/limpet/wire/peer"
)

// conn is a client's connection. A loop reads it as long as only whole messages arrive; otherwise the goroutine of run
// does.
type conn struct {
	// Every delivery and input uses the first fields. They are adjacent because, with thousands of connections, each
	// access is a cache miss.
	out outbox

	g        *Gateway // static
	mu       sync.Mutex
	sessions *session      // a list by next; guarded by mu
	loop     uint8         // number in loopPool, from 1; 0 if a goroutine always reads; static
	onLoop   bool          // the loop is reading, so nothing may block; owned by the reader
	state    connState     // guarded by mu
	lastRead atomic.Uint32 // time of the last message, in ms since Gateway.start
	greeted  atomic.Uint32 // time of the hello, in seconds since Gateway.start plus 1, or 0; id is static once it is set
	index    int32         // in connTable.open; guarded by connTable.mu

	extra atomic.Pointer[connExtra] // allocated on first use

	// Owned by the reader.
	pending *pendingConn // nil after the hello
	reads   ratelimit.Bucket
	bytes   ratelimit.Bucket
	frames  ratelimit.Bucket

	waiter atomic.Pointer[waiter] // nil while the loop reads; set by the reader

	// Owned by the reader.
	instance wire.Instance
	id       *Identity
	joins    ratelimit.Bucket // joins and resumes

	number   peer.ConnID           // static, as is agent after the hello
	agent    unique.Handle[string] // the client's user agent, from its hello
	from     address               // the client's, static after the handshake; until then the peer's
	requests *request              // joins and resumes in flight, a list by next; guarded by mu
}

type connState uint8

const (
	connNew     connState = iota
	connPlaying           // it has a place in Config.Gate
	connClosed            // it accepts no more sessions or requests
)

// connExtra holds the fields that few connections need, to keep conn small.
type connExtra struct {
	writers sync.WaitGroup // the goroutine that waits for a full socket; started under out.mu
	refused atomic.Uint32  // a lastRefusal; 0 if the last join or resume succeeded
	cutOff  atomic.Bool    // it was closed because this gateway cannot reach a room's host

	// See accept_share.go.
	stage     ratelimit.Stage // after the hello; guarded by conn.mu
	probation *time.Timer     // nil if the hello got a place; owned by the reader

	pathChecked atomic.Int64 // see pathCheckedAt
	stall       stallWatch

	code atomic.Uint32 // the close code, once it is decided
	path *flow.Path    // nil while there is little output; guarded by out.mu

	// For the history; nil if that has not happened.
	closedFor atomic.Pointer[closeError]
	sentAway  atomic.Pointer[sentAway]

	// Owned by the reader: throttling state, and rate limits for optional frames.
	debt      time.Duration // time to wait before the next message is read
	limited   time.Duration // start of the current flood, since Gateway.start; 0 if none
	owed      time.Duration // when the client was last throttled, since Gateway.start
	controls  ratelimit.Bucket
	lists     ratelimit.Bucket
	errors    ratelimit.Bucket // errors that the client can trigger at will
	badTokens uint8            // invalid resume tokens
	settings  *sentSettings    // nil unless settings await their join
}

// ensureExtra returns the connection's connExtra, allocating it if necessary.
func (c *conn) ensureExtra() *connExtra {
	if c.extra.Load() == nil {
		c.extra.CompareAndSwap(nil, new(connExtra))
	}
	return c.extra.Load()
}

// debt returns how long to wait before the next message is read.
func (c *conn) debt() time.Duration {
	if e := c.extra.Load(); e != nil {
		return e.debt
	}
	return 0
}

// address is a client's IP address without a zone, all zero if it is not known.
type address [16]byte

func addressOf(a netip.Addr) address {
	if !a.IsValid() {
		return address{}
	}
	return a.As16()
}

func (a address) addr() netip.Addr {
	if a == (address{}) {
		return netip.Addr{}
	}
	return netip.AddrFrom16(a).Unmap()
}

func (a address) String() string { return a.addr().String() }

// anonymous is the identity of an unauthenticated connection.
var anonymous Identity

func newConn(g *Gateway, nc net.Conn, from netip.Addr) *conn {
	c := &conn{g: g, number: peer.NewConnID(), from: addressOf(from), id: &anonymous}
	c.pending = &pendingConn{c: c}
	c.ensureWaiter().nc.Store(&nc)
	if c.out.open(c, nc) {
		c.loop = g.loops.assign()
	}
	c.touch(time.Now())
	return c
}

// put queues one of this gateway's own frames and releases it.
func (c *conn) put(f *frame) {
	c.g.countOut(f, 1)
	if _, over := c.out.put(f); over {
		c.close(wire.CloseSlow, slowText)
	}
	f.release()
}

// sendNow queues a frame and flushes the outbox. It is for frames outside a link's batch.
func (c *conn) sendNow(f *frame) {
	c.put(f)
	c.out.flush()
}

func (c *conn) sendError(ref uint32, h wire.Handle, e *wire.Error) {
	c.sendNow(encode(wire.ErrorFrame{Ref: ref, Handle: h, Error: *e}))
}

func (c *conn) touch(now time.Time) { c.lastRead.Store(uint32(c.since(now).Milliseconds())) }

// since converts a time to the form that connections store: the duration since Gateway.start.
func (c *conn) since(now time.Time) time.Duration { return now.Sub(c.g.start) }

// idle returns the time since the client's last message. It is correct for up to 24 days.
func (c *conn) idle() time.Duration { return c.idleAt(time.Now()) }

// idleAt is like idle at the given time. It is negative if a message has arrived since.
func (c *conn) idleAt(now time.Time) time.Duration {
	return time.Duration(int32(uint32(c.since(now).Milliseconds())-c.lastRead.Load())) * time.Millisecond
}
