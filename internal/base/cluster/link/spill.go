package link

import (
	"net"
	"sync"

	"github.com/limpet-games/limpet/internal/base/sys/socket"
)

// spillConn is the write side of a link's socket, below TLS. After the handshake, writes never block: what the socket
// does not accept is buffered, and drain writes it later. This is needed because TLS cannot resume a partly written
// record.
type spillConn struct {
	net.Conn
	spills bool // false during the handshake

	mu      sync.Mutex
	spilled []byte // guarded by mu
}

// Write implements net.Conn.
func (c *spillConn) Write(p []byte) (n int, err error) {
	if !c.spills {
		return c.Conn.Write(p)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.spilled) == 0 {
		if n, err = socket.WriteNow(c.Conn, p); err != nil {
			return n, err
		}
	}
	c.spilled = append(c.spilled, p[n:]...)
	return len(p), nil
}

// unsent returns the buffered bytes.
func (c *spillConn) unsent() []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.spilled
}

// drain writes all buffered bytes, or fails at the socket's deadline. It must not be called concurrently.
func (c *spillConn) drain() error {
	for p := c.unsent(); len(p) > 0; p = c.unsent() {
		n, err := c.Conn.Write(p)
		c.mu.Lock()
		c.spilled = append(c.spilled[:0], c.spilled[n:]...)
		c.mu.Unlock()
		if err != nil {
			return err
		}
	}
	return nil
}
