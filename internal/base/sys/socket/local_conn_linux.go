package socket

import (
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// localConn passes bytes through shared memory. A read needs no system call, and a write needs one only if the reader
// waits. One goroutine may read while another writes.
type localConn struct {
	net.Conn // a Unix socket, which only shows when the peer has closed or died
	memory   []byte
	in, out  localEnd

	watched chan struct{} // closed when watch has returned
	close   func() error  // release, once
}

// localEnd is this process's end of a queue.
type localEnd struct {
	move       func([]byte) (int, error) // the queue's put or take
	own, other *cursor
	file       *os.File // an eventfd that wakes this end
	raw        syscall.RawConn
	wakeOther  int         // an eventfd; the runtime's poller must not watch it, or it would wake this process too
	alone      atomic.Bool // the socket is closed

	mu  sync.Mutex            // held during a call, whose state follows
	try func(fd uintptr) bool // attempt
	p   []byte
	now bool // non-blocking
	n   int
	err error
}

// newLocal returns one side, 0 or 1, of a connection. It takes over socket and files, even if it fails.
func newLocal(socket net.Conn, files localFiles, side int) (net.Conn, error) {
	memory, err := files.mapMemory()
	if err != nil {
		return nil, errors.Join(err, closeAll(files...), socket.Close())
	}
	c := &localConn{Conn: socket, memory: memory, watched: make(chan struct{})}
	c.close = sync.OnceValue(c.release)
	queues := (*localMemory)(unsafe.Pointer(unsafe.SliceData(memory)))
	in, out := &queues[side], &queues[1-side]
	c.in.open(in.take, &in.reader, &in.writer, files.reader(side), files.writer(side))
	c.out.open(out.put, &out.writer, &out.reader, files.writer(1-side), files.reader(1-side))
	go c.watch()
	// Setting a deadline fails if the runtime's poller has refused a descriptor.
	if err := errors.Join(closeAll(files.memory()), c.SetDeadline(time.Time{})); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

func (e *localEnd) open(move func([]byte) (int, error), own, other *cursor, wake, wakeOther int) {
	e.move, e.own, e.other, e.wakeOther, e.try = move, own, other, wakeOther, e.attempt
	e.file = os.NewFile(uintptr(wake), "local")
	e.raw, _ = e.file.SyscallConn() // it fails only for a nil file
}

// watch waits until the socket is closed at either side, and then wakes both ends.
func (c *localConn) watch() {
	defer close(c.watched)
	_, _ = c.Conn.Read(make([]byte, 1)) // the peer sends nothing
	for _, e := range []*localEnd{&c.in, &c.out} {
		e.alone.Store(true)
		_ = e.raw.Control(signal) // after Close, no call waits
	}
}

// signal wakes the end that waits for an eventfd. The runtime's poller reports every write, so the counter is never read.
func signal(fd uintptr) {
	one := uint64(1)
	_, _, _ = syscall.RawSyscall(syscall.SYS_WRITE, fd, uintptr(unsafe.Pointer(&one)), unsafe.Sizeof(one))
}

// transfer moves at least one byte, unless now is set. It returns io.EOF if it would wait for a peer that is gone.
func (e *localEnd) transfer(p []byte, now bool) (int, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.p, e.now = p, now || len(p) == 0
	err := e.raw.Read(e.try)
	if e.p = nil; err != nil {
		return 0, err
	}
	return e.n, e.err
}

// attempt returns false to wait for a signal. It asks for one before its last try, so that none is missed.
func (e *localEnd) attempt(uintptr) bool {
	for asked := false; ; asked = true {
		alone := e.alone.Load() // before the move, which then finds the peer's last bytes
		switch e.n, e.err = e.move(e.p); {
		case e.n > 0:
			if e.other.waits.Load() && e.other.waits.Swap(false) {
				signal(uintptr(e.wakeOther))
			}
			return true
		case e.err != nil, e.now:
			return true
		case alone:
			e.err = io.EOF
			return true
		case asked:
			return false
		}
		e.own.waits.Store(true)
	}
}

// Read implements net.Conn.
func (c *localConn) Read(p []byte) (int, error) { return c.read(p, false) }

func (c *localConn) read(p []byte, now bool) (int, error) { return c.in.transfer(p, now) }

// Write implements net.Conn. It discards p if the peer is gone: Read reports that, after the peer's last bytes.
func (c *localConn) Write(p []byte) (int, error) { return c.write(p, false) }

func (c *localConn) write(p []byte, now bool) (written int, _ error) {
	for {
		n, err := c.out.transfer(p[written:], now)
		if errors.Is(err, io.EOF) {
			return len(p), nil
		}
		if written += n; written == len(p) || now || err != nil {
			return written, err
		}
	}
}

// Close implements net.Conn.
func (c *localConn) Close() error { return c.close() }

func (c *localConn) release() error {
	err := errors.Join(c.in.file.Close(), c.out.file.Close(), c.Conn.Close())
	<-c.watched
	c.in.mu.Lock() // later calls fail without touching the memory
	defer c.in.mu.Unlock()
	c.out.mu.Lock()
	defer c.out.mu.Unlock()
	return errors.Join(err, closeAll(c.in.wakeOther, c.out.wakeOther), unix.Munmap(c.memory))
}

// SetDeadline implements net.Conn.
func (c *localConn) SetDeadline(t time.Time) error {
	return errors.Join(c.SetReadDeadline(t), c.SetWriteDeadline(t))
}

// SetReadDeadline implements net.Conn.
func (c *localConn) SetReadDeadline(t time.Time) error { return c.in.file.SetDeadline(t) }

// SetWriteDeadline implements net.Conn.
func (c *localConn) SetWriteDeadline(t time.Time) error { return c.out.file.SetDeadline(t) }
