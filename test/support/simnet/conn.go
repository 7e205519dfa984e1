package simnet

import (
	"io"
	"net"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"
)

// conn is one end of a stream.
type conn struct {
	proc          *Process
	peerIP        string
	local, remote *net.TCPAddr
	in, out       *pipe
	closed        bool

	readDeadline, writeDeadline time.Time
}

// pipe is one direction of a stream.
type pipe struct {
	changed  sync.Cond
	segments []segment
	size     int // bytes in segments
	limit    int
	ended    bool      // the writer has closed it
	endsAt   time.Time // when the reader can know
	refused  bool      // the reader has closed it
	reset    bool

	severed  int       // calls of Process.Sever that have not healed
	stallsAt time.Time // while it is severed; zero until a segment goes unacknowledged
}

type segment struct {
	data []byte
	at   time.Time // of its arrival; zero: immediately
}

func connectLocked(a *Process, aAddr *net.TCPAddr, b *Process, bAddr *net.TCPAddr) (*conn, *conn) {
	n := a.net
	there, back := &pipe{limit: n.buffer}, &pipe{limit: n.buffer}
	there.changed.L, back.changed.L = &n.mu, &n.mu
	x := &conn{proc: a, peerIP: b.ip, local: aAddr, remote: bAddr, in: back, out: there}
	y := &conn{proc: b, peerIP: a.ip, local: bAddr, remote: aAddr, in: there, out: back}
	a.conns[x], b.conns[y] = struct{}{}, struct{}{}
	return x, y
}

// waitLocked waits until the pipe changes or the earlier of two times has come. A zero time never comes.
func (p *pipe) waitLocked(a, b time.Time) {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		a = b
	}
	if !a.IsZero() {
		defer time.AfterFunc(time.Until(a), func() {
			p.changed.L.Lock()
			defer p.changed.L.Unlock()
			p.changed.Broadcast()
		}).Stop()
	}
	p.changed.Wait()
}

func (p *pipe) resetLocked() {
	p.reset, p.segments, p.size = true, nil, 0
	p.changed.Broadcast()
}

// take moves the bytes that have arrived into b.
func (p *pipe) take(b []byte) (n int) {
	for n < len(b) && len(p.segments) > 0 && !p.isStalled() && arrived(p.segments[0].at) {
		s := &p.segments[0]
		copied := copy(b[n:], s.data)
		if n, s.data = n+copied, s.data[copied:]; len(s.data) > 0 {
			break
		}
		p.delivered()
		if *s = (segment{}); len(p.segments) == 1 {
			p.segments = p.segments[:0]
		} else {
			p.segments = p.segments[1:]
		}
	}
	if n > 0 && p.size >= p.limit {
		p.changed.Broadcast()
	}
	p.size -= n
	return n
}

func arrived(t time.Time) bool { return t.IsZero() || !time.Now().Before(t) }

func expired(deadline time.Time) bool { return !deadline.IsZero() && arrived(deadline) }

func (c *conn) fail(op string, err error) error {
	return &net.OpError{Op: op, Net: "tcp", Source: c.local, Addr: c.remote, Err: err}
}

func (c *conn) Read(b []byte) (int, error) {
	n, p := c.proc.net, c.in
	n.mu.Lock()
	defer n.mu.Unlock()
	for {
		var next time.Time
		switch {
		case c.closed:
			return 0, c.fail("read", net.ErrClosed)
		case expired(c.readDeadline):
			return 0, c.fail("read", os.ErrDeadlineExceeded)
		case len(b) == 0:
			return 0, nil
		case len(p.segments) == 0 && !p.ended && !p.reset, p.isStalled(), n.blockedLocked(c.peerIP, c.proc.ip):
		case p.reset:
			return 0, c.fail("read", syscall.ECONNRESET)
		case len(p.segments) > 0:
			if got := p.take(b); got > 0 {
				return got, nil
			}
			next = p.segments[0].at
		case arrived(p.endsAt):
			return 0, io.EOF
		default:
			next = p.endsAt
		}
		p.waitLocked(next, c.readDeadline)
	}
}

func (c *conn) Write(b []byte) (written int, err error) {
	n, p := c.proc.net, c.out
	n.mu.Lock()
	defer n.mu.Unlock()
	for {
		switch {
		case c.closed:
			return written, c.fail("write", net.ErrClosed)
		case expired(c.writeDeadline):
			return written, c.fail("write", os.ErrDeadlineExceeded)
		case (p.refused || p.reset) && (c.in.severed > 0 || n.blockedLocked(c.peerIP, c.proc.ip)):
			return len(b), nil // the peer's reset has not arrived
		case p.ended || p.refused || p.reset:
			return written, c.fail("write", syscall.EPIPE)
		case written == len(b):
			return written, nil
		case p.size >= p.limit:
			p.waitLocked(c.writeDeadline, time.Time{})
			continue
		}
		size, at := c.sendLocked(min(len(b)-written, p.limit-p.size))
		if n.Tap != nil {
			n.Tap(c.proc.ip, c.peerIP, b[written:written+size])
		}
		p.segments = append(p.segments, segment{slices.Clone(b[written : written+size]), at})
		p.size, written = p.size+size, written+size
		p.changed.Broadcast()
	}
}

// arrivalLocked picks the time at which something that is sent now arrives.
func (c *conn) arrivalLocked() time.Time {
	if d := c.proc.net.streamDelayLocked(c.proc.ip, c.peerIP); d > 0 {
		return time.Now().Add(d)
	}
	return time.Time{}
}

// CloseWrite ends the outgoing direction, like the method of net.TCPConn.
func (c *conn) CloseWrite() error {
	c.proc.net.mu.Lock()
	defer c.proc.net.mu.Unlock()
	c.endLocked()
	return nil
}

func (c *conn) endLocked() {
	if !c.out.ended {
		c.out.ended, c.out.endsAt = true, c.arrivalLocked()
		c.out.changed.Broadcast()
	}
}

func (c *conn) Close() error {
	c.proc.net.mu.Lock()
	defer c.proc.net.mu.Unlock()
	if c.closed {
		return c.fail("close", net.ErrClosed)
	}
	c.closeLocked(true)
	return nil
}

func (c *conn) closeLocked(notify bool) {
	delete(c.proc.conns, c)
	if notify {
		c.endLocked()
	}
	c.closed, c.in.refused, c.in.segments, c.in.size = true, true, nil, 0
	c.in.changed.Broadcast()
	c.out.changed.Broadcast()
}

func (c *conn) LocalAddr() net.Addr  { return c.local }
func (c *conn) RemoteAddr() net.Addr { return c.remote }

func (c *conn) SetDeadline(t time.Time) error {
	c.setDeadline(&c.readDeadline, c.in, t)
	c.setDeadline(&c.writeDeadline, c.out, t)
	return nil
}

func (c *conn) SetReadDeadline(t time.Time) error {
	c.setDeadline(&c.readDeadline, c.in, t)
	return nil
}

func (c *conn) SetWriteDeadline(t time.Time) error {
	c.setDeadline(&c.writeDeadline, c.out, t)
	return nil
}

func (c *conn) setDeadline(deadline *time.Time, p *pipe, t time.Time) {
	c.proc.net.mu.Lock()
	defer c.proc.net.mu.Unlock()
	// A waiter wakes at its old deadline anyway, so only an earlier one has to wake it now.
	if !t.IsZero() && (deadline.IsZero() || t.Before(*deadline)) && (p == c.in || p.size >= p.limit) {
		p.changed.Broadcast()
	}
	*deadline = t
}
