package socket

import (
	"bytes"
	"net"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	sys "github.com/limpet-games/limpet/internal/base/sys/socket"
	"github.com/limpet-games/limpet/wire"
)

// On Linux, a loop reads the first bytes of each connection before the HTTP server sees it. If they are exactly one
// handshake, the loop runs the same checks, responds, and keeps the connection without a goroutine, buffers or timers.
// Any other connection goes to the HTTP server, together with the bytes already read.

// loopListener accepts connections for the loops. Its Accept returns only errors.
type loopListener struct {
	net.Listener
	paced pacedListener
	file  *os.File // the listener's socket
	raw   syscall.RawConn
	try   func(fd uintptr) bool // attempt

	passesOptions bool // the listener has socketOptions, which its connections inherit
	passedOptions bool // a connection has inherited them, and so will all later ones

	queue acceptQueue
	err   error // of the last accept
}

// newLoopListener returns a loopListener, or nil if the listener is not TCP.
func newLoopListener(p pacedListener) net.Listener {
	t, ok := p.Listener.(*net.TCPListener)
	if !ok {
		return nil
	}
	file, err := t.File()
	if err != nil {
		return nil
	}
	raw, err := file.SyscallConn()
	if err != nil {
		file.Close()
		return nil
	}
	l := &loopListener{Listener: t, paced: p, file: file, raw: raw, queue: newAcceptQueue()}
	l.try = l.attempt
	_ = raw.Control(func(fd uintptr) { l.passesOptions = setSocketOptions(fd) }) // otherwise each connection gets them
	return l
}

// socketOptions are those that the Go runtime sets on each socket that it accepts.
var socketOptions = []struct{ level, name, value int }{
	{unix.SOL_SOCKET, unix.SO_KEEPALIVE, 1},
	{unix.IPPROTO_TCP, unix.TCP_KEEPIDLE, 15}, {unix.IPPROTO_TCP, unix.TCP_KEEPINTVL, 15}, {unix.IPPROTO_TCP, unix.TCP_KEEPCNT, 9},
	{unix.IPPROTO_TCP, unix.TCP_NODELAY, 1}, // last, so that a socket that has inherited it has all
}

// setSocketOptions reports whether the socket took all options. Multipath TCP sockets refuse some on Linux 5.15.
func setSocketOptions(fd uintptr) (ok bool) {
	ok = true
	for _, o := range socketOptions {
		ok = sys.SetOption(fd, o.level, o.name, o.value) == nil && ok
	}
	return ok
}

// inherited reports whether a connection has the listener's options. One that arrived before they were set does not.
func (l *loopListener) inherited(fd uintptr) bool {
	if l.passesOptions && !l.passedOptions {
		on, err := sys.Option(fd, unix.IPPROTO_TCP, unix.TCP_NODELAY)
		l.passedOptions = err == nil && on != 0
	}
	return l.passedOptions
}

// Accept implements net.Listener.
func (l *loopListener) Accept() (net.Conn, error) {
	for {
		if err := l.awaitConnection(); err != nil {
			return nil, err
		}
		srv, now := l.paced.srv, time.Now()
		next := l.queue.next(now)
		fd, from, others := next.fd, next.from, len(l.queue.waiting) > 0
		worthChecking := srv.cfg.TLS != nil || srv.accepts.Backlogged(now) || others // it takes a system call
		useless := worthChecking && l.isAbandoned(fd)
		if !useless && l.paced.waitTurn(from, others) {
			if !l.inherited(fd) {
				setSocketOptions(fd)
			}
			srv.serveAccepted(fd, from)
		} else {
			unix.Close(int(fd))
		}
		srv.loops.accepting.Unlock()
	}
}

func (l *loopListener) isAbandoned(fd uintptr) bool { return abandoned(fd, l.paced.srv.cfg.TLS != nil) }

// abandoned reports whether a client gave up its handshake while it waited in a queue, as many do while a gateway
// stalls. Other plain requests still get a response, because tools like nc close their sending half first.
func abandoned(fd uintptr, secure bool) bool {
	state := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}}
	if _, err := unix.Poll(state, 0); err != nil || state[0].Revents&unix.POLLRDHUP == 0 {
		return false
	}
	if secure {
		return true
	}
	var head [4 << 10]byte
	n, _, err := unix.Recvfrom(int(fd), head[:], unix.MSG_PEEK|unix.MSG_DONTWAIT)
	return err != nil || n == 0 || bytes.Contains(head[:n], []byte(wire.Subprotocol))
}

// awaitConnection waits until the queue is not empty. Unless it fails, it leaves loopPool.accepting locked.
func (l *loopListener) awaitConnection() error {
	if err := l.raw.Read(l.try); err != nil { // the listener is closed
		l.queue.closeIf(func(uintptr) bool { return true })
		return err
	}
	if len(l.queue.waiting) == 0 {
		l.paced.srv.loops.accepting.Unlock()
		return &net.OpError{Op: "accept", Net: "tcp", Addr: l.Addr(), Err: os.NewSyscallError("accept4", l.err)}
	}
	return nil
}

// Close implements net.Listener.
func (l *loopListener) Close() error {
	l.file.Close()
	return l.Listener.Close()
}

// attempt moves the kernel's connections to the queue. It returns false if there are none in either, and no error. Otherwise it
// leaves loopPool.accepting locked.
func (l *loopListener) attempt(listener uintptr) bool {
	l.paced.srv.loops.accepting.Lock()
	for now := time.Now(); l.queue.hasRoom(now, l.isAbandoned); {
		fd, from, err := sys.Accept(listener)
		switch l.err = err; {
		case err == nil:
			l.queue.waiting = append(l.queue.waiting, accepted{uintptr(fd), from, now})
		case err == syscall.EINTR, err == syscall.ECONNABORTED:
		case err == syscall.EAGAIN && len(l.queue.waiting) == 0:
			l.paced.srv.loops.accepting.Unlock()
			return false
		default:
			return true
		}
	}
	return true
}
