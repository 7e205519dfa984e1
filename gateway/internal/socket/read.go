package socket

import (
	"errors"
	"slices"
	"time"

	"github.com/limpet-games/limpet/gateway/internal/poll"
	"github.com/limpet-games/limpet/gateway/internal/ws"
	sys "github.com/limpet-games/limpet/internal/base/sys/socket"
	"github.com/limpet-games/limpet/wire"
)

// A connection has its own goroutine whenever reading may block: for authentication, the rest of a message, a rate
// limit, or closing. Otherwise one of a few loops watches it along with thousands of others, and it holds no goroutine,
// stack or buffer. Loops need TCP on Linux; other connections keep their goroutines.

// loop reads the connections that do not need to block.
type loop struct {
	*poll.Loop[*Conn]
	batcher *sys.Batcher // the gateway's

	// Owned by its goroutine.
	now     time.Time
	ahead   readAhead
	replies Batch
	later   []Flusher // see FlushAfterBatch

	// Owned by its goroutine, and reused for each connection that it reads.
	readBuffer readBuffer
	in         ws.Reader
	handshaker handshaker
}

// Flusher is a queue that a Handler fills, such as a link to a host.
type Flusher interface{ Flush() }

// FlushAfterBatch flushes f once the loop has handled all connections that have data. Only the reader may call it, and only
// while OnLoop.
func (c *Conn) FlushAfterBatch(f Flusher) {
	if l := c.ownLoop(); !slices.Contains(l.later, f) {
		l.later = append(l.later, f)
	}
}

// flush ends a batch.
func (l *loop) flush() {
	for _, f := range l.later {
		f.Flush()
	}
	clear(l.later)
	l.later = l.later[:0]
}

// ErrWouldBlock is returned by a Handler to get a hello again, in a goroutine.
var ErrWouldBlock = errors.New("the hello cannot be handled on an event loop")

// handle counts a message and passes it to the Handler.
func (c *Conn) handle(msg []byte) error {
	c.srv.metrics.In[wire.TypeOf(msg)].Inc()
	c.srv.metrics.BytesIn.Add(float64(len(msg)))
	err := c.handler.Handle(msg)
	if err != nil && errors.Is(err, ErrWouldBlock) {
		c.pending.hello = slices.Clone(msg)
		return ws.ErrWait
	}
	return err
}

// errOnLoop ends the goroutine of a connection that a loop has taken over.
var errOnLoop = errors.New("connection moved to an event loop")

// ownLoop returns the connection's loop. It must have one.
func (c *Conn) ownLoop() *loop { return c.srv.loops.all[c.loop-1] }

// run serves the connection until a loop takes over, or it ends.
func (c *Conn) run() {
	if err := c.serve(); !errors.Is(err, errOnLoop) {
		c.finish(err)
	}
}

func (c *Conn) serve() error {
	w := c.ensureWaiter()
	if w.in == nil {
		w.in = new(ws.Reader)
		w.in.Open(nil, MaxMessage, (*frameOwner)(c))
	}
	if c.pending != nil && c.pending.hello != nil {
		if err := c.handler.Handle(c.pending.hello); err != nil {
			return err
		}
	}
	for {
		if err := c.payDebt(); err != nil {
			return err
		}
		if c.Out.closing() {
			return ErrStop
		}
		if c.loop != 0 && c.pending == nil && w.in.Rest() {
			if c.enterLoop() {
				return errOnLoop
			}
			if c.Out.closing() { // a wake may have arrived while neither the loop nor this goroutine was waiting
				return ErrStop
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
		c.Touch(time.Now())
		if err := c.handle(msg); err != nil {
			return err
		}
	}
}

// enterLoop passes the connection to its loop, and reports whether the loop accepted it.
func (c *Conn) enterLoop() bool {
	loop, w := c.ownLoop(), c.waiter.Swap(nil) // read now: after Add, c belongs to the loop
	c.onLoop = true
	cipher := c.Out.cipher()
	if cipher != nil {
		cipher.in = nil
	}
	if !loop.Add(int(c.Out.fd), c) {
		if nc := w.conn(); cipher != nil && nc != nil {
			cipher.in = nc.(*tlsConn).TCPConn
		}
		c.onLoop = false
		c.waiter.Store(w)
		return false
	}
	w.close()
	if cipher != nil { // TLS may have buffered data behind the last message
		loop.Again(int(c.Out.fd), c)
	}
	if c.Out.closing() { // a wake may have arrived before Add
		loop.Wake(int(c.Out.fd), c)
	}
	return true
}

// readOnLoop handles the available data, starting with ahead, which the loop has already read. ended reports that the
// client has hung up.
func (c *Conn) readOnLoop(ahead []byte, ended bool) {
	l := c.ownLoop()
	in, now := &l.in, l.now
	if k := c.pending; k != nil && !k.upgraded {
		c.readHandshake(now, ended)
		return
	}
	in.Open(nil, MaxMessage, (*frameOwner)(c))
	err := in.Arrived(c.arrives(ahead, ended), func(msg []byte) error {
		if err := c.handle(msg); err != nil || c.debt() == 0 {
			return err
		}
		return ws.ErrWait
	})
	if len(ahead) > 0 {
		c.keepAhead()
	}
	c.Touch(now) // after admit, which checks the idle time
	switch err {
	case nil:
	case ws.ErrWait:
		c.ensureWaiter().in = in.Detach()
		c.continueInGoroutine()
	default:
		in.Release()
		if c.leaveLoop() {
			c.srv.group.SpawnTracked(func() { c.finish(err) })
		}
	}
}

// continueInGoroutine moves the connection from its loop to a goroutine, or closes it if it is not a WebSocket yet.
func (c *Conn) continueInGoroutine() {
	if !c.leaveLoop() {
		return
	}
	if k := c.pending; k != nil && !k.upgraded {
		if k.tls == nil || !k.tls.abandon() {
			c.dropPending()
		}
		return
	}
	c.srv.group.SpawnTracked(c.run)
}

// leaveLoop removes the connection from its loop. It returns false if it was already removed.
func (c *Conn) leaveLoop() bool {
	if !c.ownLoop().Remove(int(c.Out.fd), c) {
		return false
	}
	c.onLoop = false
	return true
}

// longAgo is a deadline that wakes a reader immediately.
var longAgo = time.Unix(1, 0)

// wake interrupts the reader, so that it notices a close.
func (c *Conn) wake() {
	if nc := c.waiter.Load().conn(); nc != nil {
		_ = nc.SetReadDeadline(longAgo)
	}
	if c.loop != 0 {
		c.ownLoop().Wake(int(c.Out.fd), c)
	}
}

// Now returns the current time to the reader. A loop reads the clock once per batch.
func (c *Conn) Now() time.Time {
	if c.onLoop {
		return c.ownLoop().now
	}
	return time.Now()
}

// payDebt waits until the connection is within its rate limits again.
func (c *Conn) payDebt() error {
	debt := c.debt()
	if debt == 0 {
		return nil
	}
	t := time.NewTimer(debt)
	defer t.Stop()
	c.ensureExtra().debt = 0
	select {
	case <-t.C:
	case <-c.srv.group.Context().Done():
		return ErrStop
	}
	c.Touch(time.Now())
	return nil
}

// readPause is the delay between reads for a client that sends too many small segments, so that they coalesce.
const readPause = 20 * time.Millisecond

// countRead counts a read call, and throttles a client that causes too many. Each segment costs a system call, or a record
// under TLS, however small it is.
func (c *Conn) countRead() {
	c.srv.metrics.Reads.Inc()
	switch {
	case c.reads.Allow(c.Since(c.Now()), c.srv.limits.Reads):
	case c.onLoop: // a loop cannot block: a goroutine waits after this data is handled
		c.srv.metrics.ReadsPaced.Inc()
		c.ensureExtra().debt = max(c.debt(), readPause)
	default:
		c.srv.metrics.ReadsPaced.Inc()
		time.Sleep(readPause)
	}
}

// frameOwner implements ws.Owner, whose methods are not for a Conn's users.
type frameOwner Conn

func (o *frameOwner) Admit(op ws.Opcode, n int) error { return (*Conn)(o).admit(op, n) }
func (o *frameOwner) Ponged(payload []byte)           { (*Conn)(o).acknowledge(payload) }
func (o *frameOwner) Read()                           { (*Conn)(o).countRead() }

func (o *frameOwner) Pong(payload []byte) error {
	(*Conn)(o).answerPing(payload)
	return nil
}
