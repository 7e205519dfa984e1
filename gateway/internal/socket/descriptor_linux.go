package socket

import (
	"fmt"
	"net"
	"os"

	"golang.org/x/sys/unix"

	sys "github.com/limpet-games/limpet/internal/base/sys/socket"
)

// A connection on a loop is only a file descriptor. A net.Conn takes another KiB, mostly for timers and addresses, so
// one exists only while a goroutine waits for the socket.

// descriptor duplicates the descriptor of a connection's socket, which stays open until both are closed.
func descriptor(t *net.TCPConn) (fd uintptr, ok bool) {
	raw, err := t.SyscallConn()
	if err != nil {
		return 0, false
	}
	_ = raw.Control(func(theirs uintptr) {
		own, err := unix.FcntlInt(theirs, unix.F_DUPFD_CLOEXEC, 0)
		fd, ok = uintptr(own), err == nil
	})
	return fd, ok
}

// newRuntimeConn creates a net.Conn with which a goroutine can wait for the outbox's socket.
func (o *Outbox) newRuntimeConn() (net.Conn, error) {
	o.mu.Lock()
	if !o.owned {
		o.mu.Unlock()
		return nil, net.ErrClosed
	}
	fd, err := unix.FcntlInt(uintptr(o.fd), unix.F_DUPFD_CLOEXEC, 0)
	o.mu.Unlock()
	if err != nil {
		return nil, fmt.Errorf("duplicate client socket: %w", err)
	}
	f := os.NewFile(uintptr(fd), "client")
	defer f.Close()
	nc, err := net.FileConn(f)
	if err != nil {
		return nil, fmt.Errorf("duplicate client socket: %w", err)
	}
	return nc, nil
}

// abort drops all frames and shuts the socket down, which wakes every goroutine that waits for it.
func (o *Outbox) abort() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.failLocked()
	if o.owned {
		_ = unix.Shutdown(int(o.fd), unix.SHUT_RDWR) // fails if the peer was first
	}
}

// free closes the descriptor of a closed outbox, if it owns one.
func (o *Outbox) free() {
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.owned {
		return
	}
	if o.writing { // through another descriptor
		_ = unix.Shutdown(int(o.fd), unix.SHUT_RDWR)
	}
	unix.Close(int(o.fd))
	o.owned = false
}

// maxUnsent limits the unsent bytes in the kernel for a connection with shared state. Deltas in the kernel can no
// longer be dropped: at 20 KB/s, every 4 KiB adds 0.2 s of lag.
const maxUnsent = 1 << 10

// LimitUnsent keeps the kernel from buffering much that it has not sent.
func (o *Outbox) LimitUnsent() {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.direct && !o.dead {
		_ = unix.SetsockoptInt(int(o.fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, maxUnsent)
	}
}

// delivered returns a number that changes whenever the peer's TCP acknowledges data, even out of order. It is constant
// if the kernel does not tell.
func (o *Outbox) delivered() uint64 {
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.direct || o.dead {
		return 0
	}
	info, err := unix.GetsockoptTCPInfo(int(o.fd), unix.IPPROTO_TCP, unix.TCP_INFO)
	if err != nil {
		return 0
	}
	return info.Bytes_acked + uint64(info.Delivered)
}

// setSendBuffer sets the size of a socket's kernel buffer. On failure, the socket keeps its default.
func setSendBuffer(fd, bytes int) {
	_ = sys.SetOption(uintptr(fd), unix.SOL_SOCKET, unix.SO_SNDBUF, bytes)
}
