package gateway

import (
	"errors"
	"slices"
	"time"

	"github.com/limpet-games/limpet/gateway/internal/poll"
	"github.com/limpet-games/limpet/gateway/internal/ws"
	"github.com/limpet-games/limpet/internal/cluster/link"
	"github.com/limpet-games/limpet/internal/sys/socket"
	"github.com/limpet-games/limpet/wire/peer"
)

// A connection has its own goroutine whenever reading may block: for authentication, the rest of a message, a rate
// limit, or closing. Otherwise one of a few loops watches it along with thousands of others, and it holds no goroutine,
// stack or buffer. Loops need TCP on Linux; other connections keep their goroutines.

// loop reads the connections that do not need to block.
type loop struct {
	*poll.Loop[*conn]
	batcher *socket.Batcher // the gateway's

	// Owned by its goroutine.
	now     time.Time
	ahead   readAhead
	replies batch
	links   []*link.Link // links with messages to flush

	// Owned by its goroutine, and reused for each connection that it reads.
	readBuffer readBuffer
	in         ws.Reader
	handshaker handshaker
}

// flush writes the messages that the loop has queued for hosts.
func (l *loop) flush() {
	for _, to := range l.links {
		to.Flush()
	}
	clear(l.links)
	l.links = l.links[:0]
}

// send sends a message from the connection's reader to a host. A loop only queues it, and flushes after each batch.
func (c *conn) send(to *link.Link, kind peer.Kind, head, tail []byte) error {
	if !c.onLoop {
		return to.Send(kind, head, tail)
	}
	_, err := to.Queue(kind, head, tail)
	c.flushSoon(to)
	return err
}

// flushSoon flushes a link for the connection's reader: on a loop, after the batch. It cannot rely on whichever reader
// queued the first message, because that may be an input that waits.
func (c *conn) flushSoon(to *link.Link) {
	if !c.onLoop {
		to.Flush()
	} else if l := c.ownLoop(); !slices.Contains(l.links, to) {
		l.links = append(l.links, to)
	}
}

// errOnLoop ends the goroutine of a connection that a loop has taken over.
var errOnLoop = errors.New("connection moved to an event loop")

// ownLoop returns the connection's loop. It must have one.
func (c *conn) ownLoop() *loop { return c.g.loops.all[c.loop-1] }

// run serves the connection until a loop takes over, or it ends.
func (c *conn) run() {
	if err := c.serve(); !errors.Is(err, errOnLoop) {
		c.finish(err)
	}
}

func (c *conn) serve() error {
	w := c.ensureWaiter()
	if w.in == nil {
		w.in = new(ws.Reader)
		w.in.Open(nil, maxMessage, c)
	}
	if c.pending != nil && c.pending.hello != nil {
		if err := c.answerHello(c.pending.hello); err != nil {
			return err
		}
	}
	for {
		if err := c.payDebt(); err != nil {
			return err
		}
		if c.out.closing() {
			return errStop
		}
		if c.loop != 0 && c.pending == nil && w.in.Rest() {
			if c.enterLoop() {
				return errOnLoop
			}
			if c.out.closing() { // a wake may have arrived while neither the loop nor this goroutine was waiting
				return errStop
			}
		}
		nc, err := c.runtimeConn()
		if err != nil {
			return err
		}
		w.in.Attach(nc)
		msg, err := w.in.Next()
		if err != nil {
			return err
		}
		c.touch(time.Now())
		if err := c.handle(msg); err != nil {
			return err
		}
	}
}

// enterLoop passes the connection to its loop, and reports whether the loop accepted it.
func (c *conn) enterLoop() bool {
	loop, w := c.ownLoop(), c.waiter.Swap(nil) // read now: after Add, c belongs to the loop
	c.onLoop = true
	cipher := c.out.cipher()
	if cipher != nil {
		cipher.in = nil
	}
	if !loop.Add(int(c.out.fd), c) {
		if nc := w.conn(); cipher != nil && nc != nil {
			cipher.in = nc.(*tlsConn).TCPConn
		}
		c.onLoop = false
		c.waiter.Store(w)
		return false
	}
	w.close()
	if cipher != nil { // TLS may have buffered data behind the last message
		loop.Again(int(c.out.fd), c)
	}
	if c.out.closing() { // a wake may have arrived before Add
		loop.Wake(int(c.out.fd), c)
	}
	return true
}

// readOnLoop handles the available data, starting with ahead, which the loop has already read. ended reports that the
// client has hung up.
func (c *conn) readOnLoop(ahead []byte, ended bool) {
	l := c.ownLoop()
	in, now := &l.in, l.now
	if k := c.pending; k != nil && !k.upgraded {
		c.readHandshake(now, ended)
		return
	}
	in.Open(nil, maxMessage, c)
	err := in.Arrived(c.arrives(ahead, ended), func(msg []byte) error {
		if err := c.handle(msg); err != nil || c.debt() == 0 {
			return err
		}
		return ws.ErrWait
	})
	if len(ahead) > 0 {
		c.keepAhead()
	}
	c.touch(now) // after Admit, which checks the idle time
	switch err {
	case nil:
	case ws.ErrWait:
		c.ensureWaiter().in = in.Detach()
		c.continueInGoroutine()
	default:
		in.Release()
		if c.leaveLoop() {
			c.g.group.spawnTracked(func() { c.finish(err) })
		}
	}
}

// continueInGoroutine moves the connection from its loop to a goroutine, or closes it if it is not a WebSocket yet.
func (c *conn) continueInGoroutine() {
	if !c.leaveLoop() {
		return
	}
	if k := c.pending; k != nil && !k.upgraded {
		if k.tls == nil || !k.tls.abandon() {
			c.dropPending()
		}
		return
	}
	c.g.group.spawnTracked(c.run)
}

// leaveLoop removes the connection from its loop. It returns false if it was already removed.
func (c *conn) leaveLoop() bool {
	if !c.ownLoop().Remove(int(c.out.fd), c) {
		return false
	}
	c.onLoop = false
	return true
}

// longAgo is a deadline that wakes a reader immediately.
var longAgo = time.Unix(1, 0)

// wake interrupts the reader, so that it notices a close.
func (c *conn) wake() {
	if nc := c.waiter.Load().conn(); nc != nil {
		nc.SetReadDeadline(longAgo)
	}
	if c.loop != 0 {
		c.ownLoop().Wake(int(c.out.fd), c)
	}
}

// now returns the current time. A loop reads the clock once per batch.
func (c *conn) now() time.Time {
	if c.onLoop {
		return c.ownLoop().now
	}
	return time.Now()
}

// payDebt waits until the connection is within its rate limits again.
func (c *conn) payDebt() error {
	debt := c.debt()
	if debt == 0 {
		return nil
	}
	t := time.NewTimer(debt)
	defer t.Stop()
	c.ensureExtra().debt = 0
	select {
	case <-t.C:
	case <-c.g.group.ctx.Done():
		return errStop
	}
	c.touch(time.Now())
	return nil
}

// readPause is the delay between reads for a client that sends too many small segments, so that they coalesce.
const readPause = 20 * time.Millisecond

// Read counts a read call, and throttles a client that causes too many. Each segment costs a system call, or a record
// under TLS, however small it is.
func (c *conn) Read() {
	c.g.metrics.reads.Inc()
	switch {
	case c.reads.Allow(c.since(c.now()), c.g.limits.Reads):
	case c.onLoop: // a loop cannot block: a goroutine waits after this data is handled
		c.g.metrics.readsPaced.Inc()
		c.ensureExtra().debt = max(c.debt(), readPause)
	default:
		c.g.metrics.readsPaced.Inc()
		time.Sleep(readPause)
	}
}
