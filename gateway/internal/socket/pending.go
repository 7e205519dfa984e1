package socket

import (
	"errors"
	"net/netip"
	"runtime"
	"sync"
	"time"

	"github.com/limpet-games/limpet/gateway/internal/ws"
	"github.com/limpet-games/limpet/wire"
)

// pendingConn is the state of a connection until its hello.
type pendingConn struct {
	c        *Conn
	deadline time.Time // for the handshake, then for the hello; guarded by pendingConns.mu
	upgraded bool      // it is a WebSocket; changed by the reader, with pendingConns.mu held

	// Owned by the reader.
	headerRead bool          // any PROXY header has been read
	tls        *tlsHandshake // in progress, or nil
	token      []byte        // from the handshake
	hello      []byte        // read by a loop, for a goroutine to handle

	next, prev *pendingConn // nil if it is not in the ring; guarded by pendingConns.mu
}

// pendingConns holds the connections that have not sent a hello. The Owner and httpConns limit their number.
type pendingConns struct {
	mu     sync.Mutex
	ring   pendingConn // its head
	n      int
	closed bool // only WebSockets are added

	slots handshakeSlots // static
}

func (t *pendingConns) init() {
	t.ring.next, t.ring.prev = &t.ring, &t.ring
	t.slots = newHandshakeSlots(max(1, runtime.GOMAXPROCS(0)/cpusPerHandshake))
}

// addLocked adds k, unless it is in the ring.
func (t *pendingConns) addLocked(k *pendingConn) {
	if k.next == nil {
		last := t.ring.prev
		k.prev, k.next = last, &t.ring
		last.next, t.ring.prev = k, k
		t.n++
	}
}

// eachLocked calls f for every connection.
func (t *pendingConns) eachLocked(f func(*pendingConn)) {
	for k := t.ring.next; k != &t.ring; k = k.next {
		f(k)
	}
}

// watch adds a connection and passes it to its loop for the handshake. It returns false if the loop rejects it.
func (t *pendingConns) watch(k *pendingConn) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed || !k.c.ownLoop().Add(int(k.c.Out.fd), k.c) {
		return false
	}
	t.addLocked(k)
	return true
}

// awaitHello adds a connection that has become a WebSocket, and sets the deadline of its hello.
func (t *pendingConns) awaitHello(k *pendingConn, until time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	k.upgraded, k.deadline = true, until
	t.addLocked(k)
}

// renew restarts the timeout for a connection's request header.
func (t *pendingConns) renew(k *pendingConn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	k.deadline = time.Now().Add(k.c.srv.limits.HeaderWithin)
}

func (t *pendingConns) remove(k *pendingConn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if k.next != nil {
		k.prev.next, k.next.prev = k.next, k.prev
		k.prev, k.next = nil, nil
		t.n--
	}
}

// close ends the connections that are not WebSockets.
func (t *pendingConns) close() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.closed = true
	t.eachLocked(func(k *pendingConn) {
		if !k.upgraded {
			k.c.ownLoop().Wake(int(k.c.Out.fd), k.c)
		}
	})
}

// sweep ends connections that are past their deadline, and returns the WebSockets among them for the caller to close.
func (t *pendingConns) sweep(now time.Time) (late []*Conn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.eachLocked(func(k *pendingConn) {
		switch {
		case now.Before(k.deadline):
		case k.upgraded:
			late = append(late, k.c)
		default:
			k.c.ownLoop().Wake(int(k.c.Out.fd), k.c)
		}
	})
	return late
}

var errHelloTimeout = &closeError{wire.CloseHelloLate, "timed out waiting for hello"}

// SweepPending ends the connections whose handshake or hello is overdue.
func (srv *Server) SweepPending(now time.Time) {
	for _, c := range srv.pending.sweep(now) {
		if !c.Out.closing() {
			c.logDisconnect(errHelloTimeout)
			c.Close(errHelloTimeout.code, errHelloTimeout.text)
		}
	}
}

// serveAccepted passes a new connection to a loop.
func (srv *Server) serveAccepted(fd uintptr, from netip.Addr) {
	c := srv.newConn(from)
	c.loop, c.onLoop = srv.loops.assign(), true
	c.Out.own(c, fd)
	c.pending = &pendingConn{c: c, deadline: time.Now().Add(srv.limits.HeaderWithin)}
	counted := srv.http.add(from)
	if counted && srv.group.Track() {
		if srv.pending.watch(c.pending) {
			return
		}
		srv.group.Untrack()
	}
	srv.http.remove(from)
	c.closeSocket()
}

// dropPending ends a connection that is not a WebSocket and has left its loop.
func (c *Conn) dropPending() {
	c.srv.pending.remove(c.pending)
	c.srv.http.remove(c.from.addr())
	c.closeSocket()
	c.srv.group.Untrack()
}

// readHandshake reads the first bytes of a connection and responds if they are a handshake. It runs on the loop.
func (c *Conn) readHandshake(now time.Time, ended bool) {
	if !c.secured() {
		return
	}
	h := &c.ownLoop().handshaker
	n, err := c.arrives(nil, true).Read(h.buf[:])
	switch {
	case err == ws.ErrNothing: // the loop reports further data
		return
	case n <= 0:
		if c.leaveLoop() {
			c.dropPending()
		}
		return
	}
	head := h.buf[:n]
	if !c.pending.headerRead {
		if head = c.readProxyHeader(head, n == len(h.buf)); head == nil {
			return
		}
	}
	if c.srv.cfg.TLS != nil && c.Out.transport == nil {
		if head[0] == tlsRecord {
			c.secure(head)
		} else {
			c.handToHTTP(head, nil)
		}
		return
	}
	r := h.parse(head)
	if r == nil || ended {
		c.handToHTTP(head, nil)
		return
	}
	from := c.srv.clientAddr(c.from.addr(), r)
	token, no := c.srv.cfg.Owner.Admit(r, from)
	if no != nil {
		c.handToHTTP(head, no)
		return
	}
	response, err := h.respond(r)
	if err != nil {
		c.srv.cfg.Owner.Release(from)
		c.handToHTTP(head, nil)
		return
	}
	if c.upgrade(now, from, token, response) && c.Out.transport != nil {
		c.readOnLoop(nil, true) // TLS may have buffered data behind the request
	}
}

// writeFirst sends the bytes that precede the first frame.
func (c *Conn) writeFirst(p []byte) error {
	if t := c.Out.transport; t != nil {
		_, err := t.tls.Write(p)
		c.Out.flush()
		return err
	}
	f := newFrame(len(p))
	f.b = append(f.b, p...)
	c.Out.put(f) // an empty outbox has room
	f.Release()
	c.flushReply()
	return nil
}

// readProxyHeader consumes a PROXY header at the start of head and returns the rest. It returns nil if the loop has
// nothing more to do now: either the handshake has not arrived yet, or the HTTP server has taken over, which it does if
// head may be incomplete.
func (c *Conn) readProxyHeader(head []byte, more bool) []byte {
	peer := c.from.addr()
	client, n, err := c.srv.proxiedClient(peer, head)
	if errors.Is(err, errShortProxyHeader) || n > 0 && more {
		c.handToHTTP(head, nil)
		return nil
	}
	if err == nil && client != peer {
		c.from = addressOf(client)
		if !c.srv.http.addProxied(client) {
			err = errAddressFull
		}
	}
	if err != nil {
		if c.leaveLoop() {
			c.dropPending()
		}
		return nil
	}
	c.pending.headerRead = true
	if n == len(head) {
		return nil
	}
	return head[n:]
}

// upgrade sends the handshake response and turns the connection into a WebSocket. It returns false if the connection
// has ended. It runs on the loop.
func (c *Conn) upgrade(now time.Time, from netip.Addr, token, response []byte) bool {
	if c.writeFirst(response) != nil {
		c.srv.metrics.Handshakes.WithLabelValues("failed").Inc()
		c.srv.cfg.Owner.Release(from)
		if c.leaveLoop() {
			c.dropPending()
		}
		return false
	}
	c.srv.metrics.Handshakes.WithLabelValues("ok").Inc()
	setSendBuffer(int(c.Out.fd), c.srv.limits.SendBuffer)
	c.srv.http.remove(c.from.addr())
	c.from, c.pending.token = addressOf(from), token
	c.Touch(now)
	c.srv.pending.awaitHello(c.pending, now.Add(c.srv.limits.HelloWithin))
	if c.handler.Opened() {
		return true
	}
	if c.leaveLoop() {
		c.srv.pending.remove(c.pending)
		c.closeSocket()
		c.srv.group.Untrack()
	}
	return false
}

// AwaitsHello reports whether Greet is still to come. Only the reader may call it, like the next two.
func (c *Conn) AwaitsHello() bool { return c.pending != nil }

// HandshakeToken returns the token from Owner.Admit. Call it before Greet.
func (c *Conn) HandshakeToken() []byte { return c.pending.token }

// Greet ends the wait for the hello, and returns how long that took. It returns false if the hello came too late.
func (c *Conn) Greet() (took time.Duration, ok bool) {
	c.srv.pending.remove(c.pending)
	upgraded := c.pending.deadline.Add(-c.srv.limits.HelloWithin)
	c.pending = nil
	c.Touch(c.Now())
	return c.Now().Sub(upgraded), !c.Out.closing()
}
