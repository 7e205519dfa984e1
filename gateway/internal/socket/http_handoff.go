package socket

import (
	"crypto/tls"
	"net"
	"sync"
)

// handToHTTP gives a connection that is not a WebSocket to the HTTP server, which reads head first.
func (c *Conn) handToHTTP(head []byte, no *Rejection) {
	c.leaveLoop()
	c.srv.pending.remove(c.pending)
	nc, err := c.Out.newRuntimeConn()
	c.closeSocket() // nc has a descriptor of its own
	if t, ok := nc.(*net.TCPConn); ok && err == nil {
		a := &acceptedConn{
			stream: c.Out.transport.stream(t), srv: c.srv, peer: c.from.addr(), headerRead: c.pending.headerRead, head: append([]byte(nil), head...),
			deadline: c.pending.deadline, counted: true, rejection: no,
		}
		if nc = a; c.srv.cfg.TLS != nil && c.Out.transport == nil {
			nc = tls.Server(a, c.srv.cfg.TLS)
		}
		if c.srv.http.handoff.put(nc) {
			c.srv.group.Untrack()
			return
		}
		t.Close()
	}
	c.srv.http.remove(c.from.addr())
	c.srv.group.Untrack()
}

// handoffListener is the HTTP server's listener for the connections that come from loops.
type handoffListener struct {
	conns  chan net.Conn // capacity Limits.HTTP
	closed chan struct{}
	close  func() // closes closed, once
}

func newHandoffListener(most int) *handoffListener {
	h := &handoffListener{conns: make(chan net.Conn, most), closed: make(chan struct{})}
	h.close = sync.OnceFunc(func() { close(h.closed) })
	return h
}

// put queues a connection without blocking. It returns false if the listener is closed or full.
func (h *handoffListener) put(nc net.Conn) bool {
	select {
	case <-h.closed:
		return false
	default:
	}
	select {
	case h.conns <- nc:
		return true
	default:
		return false
	}
}

// Accept implements net.Listener.
func (h *handoffListener) Accept() (net.Conn, error) {
	select {
	case nc := <-h.conns:
		return nc, nil
	case <-h.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (h *handoffListener) Close() error {
	h.close()
	return nil
}

// Addr implements net.Listener. The address is empty; each connection has its own.
func (h *handoffListener) Addr() net.Addr { return &net.TCPAddr{} }

// remaining returns the connections that were never accepted. Call it after the last put.
func (h *handoffListener) remaining() (all []net.Conn) {
	for {
		select {
		case nc := <-h.conns:
			all = append(all, nc)
		default:
			return all
		}
	}
}
