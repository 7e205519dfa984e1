package socket

import (
	"net"
	"sync/atomic"

	"github.com/limpet-games/limpet/gateway/internal/ws"
)

// waiter holds what a goroutine needs to block on a socket. A connection on a loop has none.
type waiter struct {
	in *ws.Reader               // nil until the goroutine reads; owned by the reader
	nc atomic.Pointer[net.Conn] // nil until runtimeConn creates it
}

// ensureWaiter returns the connection's waiter, allocating it if necessary. Only the reader may call it.
func (c *Conn) ensureWaiter() *waiter {
	w := c.waiter.Load()
	if w == nil {
		w = new(waiter)
		c.waiter.Store(w)
	}
	return w
}

// runtimeConn returns the connection as a net.Conn, which takes ten times the memory of a bare descriptor.
func (c *Conn) runtimeConn() (net.Conn, error) {
	w := c.ensureWaiter()
	if nc := w.conn(); nc != nil {
		return nc, nil
	}
	nc, err := c.Out.newRuntimeConn()
	if err != nil {
		return nil, err
	}
	if t, ok := nc.(*net.TCPConn); ok {
		nc = c.Out.transport.stream(t)
	}
	w.nc.Store(&nc)
	return nc, nil
}

// conn returns the runtime's connection, or nil. Like the methods below, it may be called on nil.
func (w *waiter) conn() net.Conn {
	if w == nil {
		return nil
	}
	if nc := w.nc.Load(); nc != nil {
		return *nc
	}
	return nil
}

// close closes the runtime's connection. A socket whose outbox has a descriptor of its own stays open.
func (w *waiter) close() {
	if nc := w.conn(); nc != nil {
		nc.Close()
	}
}

// release returns the reader's buffer to its pool.
func (w *waiter) release() {
	if w != nil && w.in != nil {
		w.in.Release()
	}
}
