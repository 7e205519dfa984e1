package ws

import (
	"io"
	"net"
	"sync"
	"syscall"

	"github.com/limpet-games/limpet/internal/base/sys/socket"
)

// Chunk is the size of a read, in bytes. Longer frames are assembled in a buffer of their own.
const Chunk = 4 << 10

var chunks = sync.Pool{New: func() any { return new([Chunk]byte) }}

// source reads a connection. On TCP it holds no buffer while it waits for data.
type source struct {
	conn  net.Conn
	raw   syscall.RawConn // nil unless conn is TCP and socket.Raw is true
	try   func(fd uintptr) bool
	owner Owner

	// The current read.
	buf *[Chunk]byte // from chunks, once there is something to read
	p   []byte       // where to read to; nil means buf
	n   int
	err error
}

func newSource(c net.Conn, owner Owner) *source {
	s := &source{conn: c, owner: owner}
	if t, ok := c.(*net.TCPConn); ok && socket.Raw {
		if raw, err := t.SyscallConn(); err == nil {
			s.raw, s.try = raw, s.attempt
		}
	}
	return s
}

// first waits for data and reads it into a new buffer, which the caller owns.
func (s *source) first() (*[Chunk]byte, int, error) {
	n, err := s.read(nil)
	b := s.buf
	s.buf = nil
	if err != nil && b != nil {
		chunks.Put(b)
		b = nil
	}
	return b, n, err
}

// read reads into p, or into buf if p is nil.
func (s *source) read(p []byte) (int, error) {
	if s.raw == nil {
		return s.block(p)
	}
	s.p, s.n, s.err = p, 0, nil
	if err := s.raw.Read(s.try); err != nil {
		return 0, err
	}
	s.p = nil
	if s.n == 0 && s.err == nil {
		return 0, io.EOF
	}
	return s.n, s.err
}

// attempt reads without blocking. It returns false if no data is available.
func (s *source) attempt(fd uintptr) bool {
	p := s.p
	if p == nil {
		if s.buf == nil {
			s.buf = chunks.Get().(*[Chunk]byte)
		}
		p = s.buf[:]
	}
	if s.n, s.err = once(fd, p, s.owner); s.err == nil {
		return true
	}
	s.n = 0
	if s.buf != nil && s.p == nil {
		chunks.Put(s.buf)
		s.buf = nil
	}
	return s.err != syscall.EAGAIN
}

// once makes one read(2).
func once(fd uintptr, p []byte, owner Owner) (int, error) {
	for {
		n, err := socket.Read(fd, p)
		owner.Read()
		if err != syscall.EINTR {
			return n, err
		}
	}
}

func (s *source) block(p []byte) (int, error) {
	if p == nil {
		s.buf = chunks.Get().(*[Chunk]byte)
		p = s.buf[:]
	}
	for {
		n, err := s.conn.Read(p)
		s.owner.Read()
		if n > 0 || err != nil {
			return n, err
		}
	}
}
