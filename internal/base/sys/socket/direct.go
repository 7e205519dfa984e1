package socket

import (
	"errors"
	"io"
	"net"
	"os"
	"syscall"
)

// Direct returns a connection that reads and writes c with this package's system calls, or c itself if it is not TCP
// or Raw is false. One goroutine may read while another writes. c must not be read or written directly afterwards.
func Direct(c net.Conn) net.Conn {
	t, ok := c.(*net.TCPConn)
	if !ok || !Raw {
		return c
	}
	raw, err := t.SyscallConn()
	if err != nil {
		return c
	}
	d := &direct{Conn: t}
	d.in.raw, d.in.try = raw, d.in.attempt
	d.out.raw, d.out.try = raw, d.out.attempt
	return d
}

// directConn is a connection whose calls do not block if now is set.
type directConn interface {
	read(p []byte, now bool) (int, error)
	write(p []byte, now bool) (int, error)
}

// IsDirect reports whether c is local or from Direct, as ReadArrived and WriteNow require.
func IsDirect(c net.Conn) bool {
	_, ok := c.(directConn)
	return ok
}

type direct struct {
	net.Conn
	in  reading
	out writing
}

// reading is the read in progress.
type reading struct {
	raw syscall.RawConn
	try func(fd uintptr) bool // attempt
	p   []byte
	now bool // non-blocking
	n   int
	err error
}

// writing is the write in progress.
type writing struct {
	raw  syscall.RawConn
	try  func(fd uintptr) bool // attempt
	rest []byte
	now  bool // non-blocking
	err  error
}

// Read implements net.Conn.
func (d *direct) Read(p []byte) (int, error) { return d.read(p, false) }

// ReadArrived is a non-blocking c.Read. It returns 0 if no data has arrived, or if c is not direct.
func ReadArrived(c net.Conn, p []byte) (int, error) {
	if d, ok := c.(directConn); ok {
		return d.read(p, true)
	}
	return 0, nil
}

func (d *direct) read(p []byte, now bool) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	d.in.p, d.in.now = p, now
	err := d.in.raw.Read(d.in.try)
	d.in.p = nil
	switch {
	case err != nil:
		return 0, d.failure("read", errors.Unwrap(err))
	case d.in.err == syscall.EAGAIN:
		return 0, nil
	case d.in.err != nil:
		return 0, d.failure("read", os.NewSyscallError("read", d.in.err))
	case d.in.n == 0:
		return 0, io.EOF
	}
	return d.in.n, nil
}

// attempt reads once. It returns false to wait until the socket is readable.
func (r *reading) attempt(fd uintptr) bool {
	for {
		if r.n, r.err = Read(fd, r.p); r.err != syscall.EINTR {
			return r.now || r.err != syscall.EAGAIN
		}
	}
}

// maxWrite is the maximum size of one write, because copying occupies a CPU.
const maxWrite = 256 << 10

// Write implements net.Conn.
func (d *direct) Write(p []byte) (int, error) { return d.write(p, false) }

// WriteNow is a non-blocking c.Write. It writes as much as the socket accepts, and nothing if c is not direct.
func WriteNow(c net.Conn, p []byte) (int, error) {
	if d, ok := c.(directConn); ok {
		return d.write(p, true)
	}
	return 0, nil
}

func (d *direct) write(p []byte, now bool) (int, error) {
	d.out.rest, d.out.now, d.out.err = p, now, nil
	err := d.out.raw.Write(d.out.try)
	n := len(p) - len(d.out.rest)
	d.out.rest = nil
	switch {
	case err != nil:
		return n, d.failure("write", errors.Unwrap(err))
	case d.out.err != nil:
		return n, d.failure("write", os.NewSyscallError("write", d.out.err))
	}
	return n, nil
}

// failure returns the error that package net would. That of a syscall.RawConn wraps its cause in the same way.
func (d *direct) failure(op string, cause error) error {
	return &net.OpError{Op: op, Net: "tcp", Source: d.LocalAddr(), Addr: d.RemoteAddr(), Err: cause}
}

// attempt writes as much as the socket accepts. It returns false to wait until the socket is writable.
func (w *writing) attempt(fd uintptr) bool {
	for len(w.rest) > 0 {
		n, err := Write(fd, w.rest[:min(len(w.rest), maxWrite)])
		switch err {
		case nil:
			w.rest = w.rest[n:]
		case syscall.EINTR:
		case syscall.EAGAIN:
			return w.now
		default:
			w.err = err
			return true
		}
	}
	return true
}
