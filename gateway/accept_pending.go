package gateway

import (
	"errors"
	"net/netip"
	"sync"
	"time"

	"github.com/limpet-games/limpet/gateway/internal/proxyproto"
	"github.com/limpet-games/limpet/gateway/internal/ratelimit"
	"github.com/limpet-games/limpet/gateway/internal/ws"
	"github.com/limpet-games/limpet/wire"
	"github.com/limpet-games/limpet/wire/peer"
)

// pendingConn is the state of a connection until its hello.
type pendingConn struct {
	c        *conn
	deadline time.Time // for the handshake, then for the hello; guarded by pendingConns.mu
	upgraded bool      // it is a WebSocket; changed by the reader, with pendingConns.mu held

	// Owned by the reader.
	headerRead bool          // any PROXY header has been read
	tls        *tlsHandshake // in progress, or nil
	token      []byte        // from the handshake
	hello      []byte        // read by a loop, for a goroutine to handle

	next, prev *pendingConn // nil if it is not in the ring; guarded by pendingConns.mu
}

// pendingConns holds the connections that have not sent a hello. connTable and httpConns limit their number.
type pendingConns struct {
	mu     sync.Mutex
	ring   pendingConn // its head
	n      int
	closed bool // only WebSockets are added

	slots handshakeSlots // static
}

func (t *pendingConns) init() {
	t.ring.next, t.ring.prev = &t.ring, &t.ring
	t.slots = newHandshakeSlots()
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
	if t.closed || !k.c.ownLoop().Add(int(k.c.out.fd), k.c) {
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
	k.deadline = time.Now().Add(k.c.g.cfg.timeouts.header)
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
			k.c.ownLoop().Wake(int(k.c.out.fd), k.c)
		}
	})
}

// sweep ends connections that are past their deadline, and returns the WebSockets among them for the caller to close.
func (t *pendingConns) sweep(now time.Time) (late []*conn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.eachLocked(func(k *pendingConn) {
		switch {
		case now.Before(k.deadline):
		case k.upgraded:
			late = append(late, k.c)
		default:
			k.c.ownLoop().Wake(int(k.c.out.fd), k.c)
		}
	})
	return late
}

var errHelloTimeout = &closeError{wire.CloseHelloLate, "timed out waiting for hello"}

func (g *Gateway) sweepPending(now time.Time) {
	for _, c := range g.pending.sweep(now) {
		if !c.out.closing() {
			c.logDisconnect(errHelloTimeout)
			c.close(errHelloTimeout.code, errHelloTimeout.text)
		}
	}
}

// serveAccepted passes a new connection to a loop.
func (g *Gateway) serveAccepted(fd uintptr, from netip.Addr) {
	c := &conn{g: g, number: peer.NewConnID(), from: addressOf(from), id: &anonymous, loop: g.loops.assign(), onLoop: true}
	c.out.own(c, fd)
	c.pending = &pendingConn{c: c, deadline: time.Now().Add(g.cfg.timeouts.header)}
	counted := g.http.add(from)
	if counted && g.group.track() {
		if g.pending.watch(c.pending) {
			return
		}
		g.group.untrack()
	}
	g.http.remove(from)
	c.closeSocket()
}

// dropPending ends a connection that is not a WebSocket and has left its loop.
func (c *conn) dropPending() {
	c.g.pending.remove(c.pending)
	c.g.http.remove(c.from.addr())
	c.closeSocket()
	c.g.group.untrack()
}

// readHandshake reads the first bytes of a connection and responds if they are a handshake. It runs on the loop.
func (c *conn) readHandshake(now time.Time, ended bool) {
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
	if c.g.cfg.TLS != nil && c.out.transport == nil {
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
	from := c.g.clientAddr(c.from.addr(), r)
	token, no := c.g.admitHandshake(r, from)
	if no != nil {
		c.handToHTTP(head, no)
		return
	}
	response, err := h.respond(r)
	if err != nil {
		c.g.releaseHandshake(from)
		c.handToHTTP(head, nil)
		return
	}
	if c.upgrade(now, from, token, response) && c.out.transport != nil {
		c.readOnLoop(nil, true) // TLS may have buffered data behind the request
	}
}

// writeFirst sends the bytes that precede the first frame.
func (c *conn) writeFirst(p []byte) error {
	if t := c.out.transport; t != nil {
		_, err := t.tls.Write(p)
		c.out.flush()
		return err
	}
	f := newFrame(len(p))
	f.b = append(f.b, p...)
	c.out.put(f) // an empty outbox has room
	f.release()
	c.flushReply()
	return nil
}

// readProxyHeader consumes a PROXY header at the start of head and returns the rest. It returns nil if the loop has
// nothing more to do now: either the handshake has not arrived yet, or the HTTP server has taken over, which it does if
// head may be incomplete.
func (c *conn) readProxyHeader(head []byte, more bool) []byte {
	peer := c.from.addr()
	client, n, err := c.g.proxiedClient(peer, head)
	if errors.Is(err, proxyproto.ErrShort) || n > 0 && more {
		c.handToHTTP(head, nil)
		return nil
	}
	if err == nil && client != peer {
		c.from = addressOf(client)
		if !c.g.http.addProxied(client) {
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
func (c *conn) upgrade(now time.Time, from netip.Addr, token, response []byte) bool {
	if c.writeFirst(response) != nil {
		c.g.metrics.handshakes.WithLabelValues("failed").Inc()
		c.g.releaseHandshake(from)
		if c.leaveLoop() {
			c.dropPending()
		}
		return false
	}
	c.g.metrics.handshakes.WithLabelValues("ok").Inc()
	setSendBuffer(int(c.out.fd), c.g.limits.SendBuffer)
	c.g.http.remove(c.from.addr())
	c.from, c.pending.token = addressOf(from), token
	c.touch(now)
	c.g.pending.awaitHello(c.pending, now.Add(c.g.limits.HelloWithin))
	if c.g.conns.add(c) {
		return true
	}
	if c.leaveLoop() {
		c.g.pending.remove(c.pending)
		c.g.addresses.RemoveWebSocket(from, ratelimit.Arriving)
		c.closeSocket()
		c.g.group.untrack()
	}
	return false
}
