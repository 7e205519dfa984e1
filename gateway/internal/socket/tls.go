package socket

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"sync"
	"time"
)

// cipherConn is the connection beneath TLS. It buffers what TLS writes, and the outbox writes that to the socket,
// because crypto/tls cannot resume a partial write.
type cipherConn struct {
	net.Conn // nil; TLS calls none of its other methods

	// Owned by the reader.
	in         io.Reader  // source of a goroutine's blocking reads; nil while a loop reads
	readBuffer readBuffer // source of a loop's reads; its read-ahead data also precedes in

	mu  sync.Mutex
	buf *[]byte // from cipherBuffers; nil if empty
	off int     // bytes of buf already written
}

// maxCipher limits the buffer. An outbox encrypts one write at a time, and TLS itself writes little.
const maxCipher = 80 << 10

var cipherBuffers = sync.Pool{New: func() any { return new([]byte) }}

var errCipherFull = errors.New("TLS write buffer is full")

// Write implements net.Conn for TLS.
func (c *cipherConn) Write(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.buf == nil {
		c.buf, c.off = cipherBuffers.Get().(*[]byte), 0
		*c.buf = (*c.buf)[:0]
	}
	if len(*c.buf)+len(p) > maxCipher {
		return 0, errCipherFull
	}
	*c.buf = append(*c.buf, p...)
	return len(p), nil
}

// unsent returns the bytes to write next. They are valid until advance.
func (c *cipherConn) unsent() []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.buf == nil {
		return nil
	}
	return (*c.buf)[c.off:]
}

// advance removes n written bytes.
func (c *cipherConn) advance(n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.buf == nil {
		return
	}
	if c.off += n; c.off == len(*c.buf) {
		cipherBuffers.Put(c.buf)
		c.buf = nil
	}
}

// tlsConn is a TLS connection on which a goroutine can block. Closing it does not end the TLS session, which continues
// on a loop or with the next tlsConn.
type tlsConn struct {
	*net.TCPConn
	tls    *tls.Conn
	cipher *cipherConn

	flushing sync.Mutex // held from unsent to advance, because Write and CloseWrite may run at once
}

// stream returns the connection for a goroutine to use: socket itself, or TLS over it.
func (t *transport) stream(socket *net.TCPConn) stream {
	if t == nil {
		return socket
	}
	t.cipher.in = socket
	return &tlsConn{TCPConn: socket, tls: t.tls, cipher: t.cipher}
}

// Read implements net.Conn.
func (c *tlsConn) Read(p []byte) (int, error) { return c.tls.Read(p) }

// Write implements net.Conn.
func (c *tlsConn) Write(p []byte) (n int, err error) {
	err = c.flush() // what a write that timed out has left
	for n < len(p) && err == nil {
		var m int
		if m, err = c.tls.Write(p[n:min(len(p), n+maxGather)]); err == nil {
			err = c.flush()
		}
		n += m
	}
	return n, err
}

// flush writes what TLS has written to the socket.
func (c *tlsConn) flush() error {
	c.flushing.Lock()
	defer c.flushing.Unlock()
	p := c.cipher.unsent()
	if len(p) == 0 {
		return nil
	}
	n, err := c.TCPConn.Write(p)
	c.cipher.advance(n)
	return err
}

// CloseWrite ends the sending half, first of TLS and then of TCP.
func (c *tlsConn) CloseWrite() error {
	if err := errors.Join(c.tls.CloseWrite(), c.flush()); err != nil {
		return err
	}
	return c.TCPConn.CloseWrite()
}

// socketOf returns the underlying TCP connection, or nil if the outbox cannot write to it directly.
func socketOf(nc net.Conn) *net.TCPConn {
	switch c := nc.(type) {
	case *net.TCPConn:
		return c
	case *tlsConn:
		return c.TCPConn
	}
	return nil
}

// Read implements net.Conn for TLS.
func (c *cipherConn) Read(p []byte) (int, error) {
	if c.in != nil && len(c.readBuffer.ahead) == 0 {
		return c.in.Read(p)
	}
	return c.readBuffer.Read(p)
}

// SetWriteDeadline implements net.Conn. Writes never block.
func (c *cipherConn) SetWriteDeadline(time.Time) error { return nil }
