package socket

import (
	"errors"
	"net"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/limpet-games/limpet/gateway/internal/flow"
	"github.com/limpet-games/limpet/gateway/internal/ws"
	sys "github.com/limpet-games/limpet/internal/base/sys/socket"
	"github.com/limpet-games/limpet/wire"
)

// open connects the outbox of c to nc. On Linux, writes to TCP are non-blocking; all others use the writer
// goroutine. owned reports that the outbox has its own descriptor for the socket, so nc may be closed.
func (o *Outbox) open(c *Conn, nc net.Conn) (owned bool) {
	o.c = c
	t := socketOf(nc)
	if s, ok := nc.(*tlsConn); ok {
		o.transport = &transport{tls: s.tls, cipher: s.cipher}
	}
	if t != nil && c.srv.loops.available() {
		if fd, ok := descriptor(t); ok {
			c.srv.loops.start()
			o.own(c, fd)
			return true
		}
	}
	if o.transport == nil {
		o.transport = new(transport)
	}
	o.transport.conn = nc
	if t == nil || !sys.Raw {
		return false
	}
	raw, err := t.SyscallConn()
	if err != nil {
		return false
	}
	_ = raw.Control(func(fd uintptr) { o.fd, o.direct = int32(fd), true })
	return false
}

// own connects the outbox of c to a socket by its descriptor, which belongs to the outbox from now on.
func (o *Outbox) own(c *Conn, fd uintptr) { o.c, o.fd, o.direct, o.owned = c, int32(fd), true, true }

// cipher returns the connection under TLS, or nil if the client does not use TLS.
func (o *Outbox) cipher() *cipherConn {
	if o.transport == nil {
		return nil
	}
	return o.transport.cipher
}

// writable writes to a socket that may have space again. It returns false if the caller must keep waiting.
func (o *Outbox) writable(fd uintptr) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	blocked, wrote := o.writeSomeLocked(fd)
	return !blocked || wrote
}

// writeSomeLocked writes until the queue is empty or the socket is full.
func (o *Outbox) writeSomeLocked(fd uintptr) (blocked, wrote bool) {
	for o.unsentLocked() {
		p, s, err := o.nextLocked()
		if err != nil {
			o.failLocked()
			return false, wrote
		}
		t := sys.Transfer{FD: fd, P: p}
		t.Write()
		s.drop()
		o.drops().Writes.Inc()
		wrote = wrote || t.N > 0
		if o.wroteLocked(&t) {
			return true, wrote
		}
	}
	return false, wrote
}

// wroteLocked records the result of writing the bytes from nextLocked, and reports whether the socket is full.
func (o *Outbox) wroteLocked(t *sys.Transfer) (blocked bool) {
	switch t.Err {
	case nil:
		o.advanceLocked(t.N)
		return t.N < len(t.P)
	case syscall.EAGAIN:
		return true
	}
	o.failLocked()
	return false
}

// unsentLocked reports whether there is data to write now. A dead outbox has none, even if TLS has buffered some: its
// descriptor may now belong to another socket.
func (o *Outbox) unsentLocked() bool {
	if !o.emptyLocked() && !o.holdsLocked() {
		return true
	}
	cipher := o.cipher()
	return !o.dead && cipher != nil && len(cipher.unsent()) > 0
}

// nextLocked returns the bytes to write next. Under TLS, frames are encrypted only once all earlier ciphertext is
// written, so that they stay replaceable as long as possible.
func (o *Outbox) nextLocked() (p []byte, s *scratch, err error) {
	cipher := o.cipher()
	if cipher == nil {
		p, s = o.releaseLocked()
		return p, s, nil
	}
	if p := cipher.unsent(); len(p) > 0 {
		return p, nil, nil
	}
	p, s = o.releaseLocked()
	p = p[:min(len(p), maxGather)] // the rest of a long frame goes with the next
	err = o.encryptLocked(p)
	s.drop()
	o.forgetLocked(len(p))
	return cipher.unsent(), nil, err
}

// encryptLocked passes the bytes from releaseLocked to TLS. A client can read only whole records, so staged bytes get
// records that are just long enough for a fragment to end in each.
func (o *Outbox) encryptLocked(p []byte) error {
	size := len(p)
	if o.isStagedLocked() {
		size = smallRecord
	}
	for record := range slices.Chunk(p, size) {
		if _, err := o.transport.tls.Write(record); err != nil {
			return err
		}
	}
	return nil
}

// smallRecord holds a fragment of flow.Fragment bytes with its headers and a mark.
const smallRecord = flow.Fragment + 4 + minStateHeader + 2 + flow.MarkSize

// advanceLocked removes n written bytes.
func (o *Outbox) advanceLocked(n int) {
	if cipher := o.cipher(); cipher != nil {
		cipher.advance(n)
		return
	}
	o.forgetLocked(n)
}

// maxGather is the approximate maximum size of one write.
const maxGather = 64 << 10

// scratch is a buffer in which several frames become one write.
type scratch []byte

var scratches = sync.Pool{New: func() any { return new(scratch) }}

// drop returns s to the pool; it may be nil.
func (s *scratch) drop() {
	if s != nil {
		scratches.Put(s)
	}
}

// writeAll is the writer goroutine. It runs while the socket is full, and returns when the queue is empty or waits
// for the window. stalled reports that the client received nothing for too long.
func (o *Outbox) writeAll() (stalled bool) {
	nc, err := o.waitConn()
	if err != nil {
		o.close()
		return false
	}
	if o.owned {
		defer nc.Close()
	}
	for {
		if err := o.writeWhenReady(nc); err != nil {
			o.close()
			return errors.Is(err, os.ErrDeadlineExceeded)
		}
		o.c.ensureExtra().stall.writes.Add(1)
		o.mu.Lock()
		asks, more := o.takeAsksLocked(), o.unsentLocked()
		o.writing = more
		o.mu.Unlock()
		if asks {
			o.c.handler.OwedWritten()
		}
		if !more {
			return false
		}
	}
}

// waitConn returns a net.Conn for waiting on the socket.
func (o *Outbox) waitConn() (net.Conn, error) {
	if o.transport != nil && o.transport.conn != nil {
		return o.transport.conn, nil
	}
	return o.newRuntimeConn()
}

// writeWhenReady blocks on nc until the socket has accepted some data.
func (o *Outbox) writeWhenReady(nc net.Conn) error {
	if !o.direct {
		p, s := o.dequeue()
		defer s.drop()
		return o.untilStalled(nc, func() (int, error) {
			n, err := nc.Write(p)
			p = p[n:]
			return n, err
		})
	}
	raw, err := socketOf(nc).SyscallConn()
	if err != nil {
		return err
	}
	if err := o.untilStalled(nc, func() (int, error) { return 0, raw.Write(o.writable) }); err != nil {
		return err
	}
	return nc.SetWriteDeadline(time.Time{})
}

// untilStalled calls write with a deadline, and again after each timeout during which the client received data. On a
// slow path, a socket can stay full for many seconds although data flows all the time.
func (o *Outbox) untilStalled(nc net.Conn, write func() (int, error)) error {
	for {
		before, deadline := o.delivered(), time.Now().Add(o.limits().WriteStall)
		if err := nc.SetWriteDeadline(deadline); err != nil {
			return err
		}
		n, err := write()
		// A tls.Conn cannot continue after a timeout, and repeats the error at once.
		timedOut := errors.Is(err, os.ErrDeadlineExceeded) && !time.Now().Before(deadline)
		if !timedOut || (n == 0 && o.delivered() == before && !o.advances()) {
			return err
		}
	}
}

// dequeue removes the data for one write. It is for connections whose writes block, and so cannot hold the lock.
func (o *Outbox) dequeue() (p []byte, s *scratch) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.emptyLocked() || o.holdsLocked() {
		return nil, nil
	}
	if p, s = o.releaseLocked(); s == nil { // the bytes are the frame's, which is about to be released
		s = scratches.Get().(*scratch)
		*s = append((*s)[:0], p...)
		p = *s
	}
	o.forgetLocked(len(p))
	return p, s
}

// startWriterLocked starts the goroutine that waits for a full socket. out.mu is held.
func (c *Conn) startWriterLocked() {
	c.srv.metrics.SocketWaits.Inc()
	c.ensureExtra().writers.Go(func() {
		if c.Out.writeAll() {
			c.ensureExtra().code.CompareAndSwap(0, uint32(wire.CloseSlow))
		}
		if c.Out.failed() {
			c.wake()
		}
	})
}

// waitForWriter waits until the writer goroutine has ended.
func (c *Conn) waitForWriter() {
	c.Out.mu.Lock()
	e := c.extra.Load()
	c.Out.mu.Unlock()
	if e != nil {
		e.writers.Wait()
	}
}

// answerPing answers a WebSocket ping.
func (c *Conn) answerPing(payload []byte) {
	f := newFrame(len(payload))
	f.b = append(ws.AppendHeader(f.b, ws.Pong, len(payload)), payload...)
	c.SendNow(f)
}
