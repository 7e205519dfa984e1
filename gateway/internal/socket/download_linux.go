package socket

import (
	"net"

	"golang.org/x/sys/unix"
)

// maxStaticUnsent limits what the kernel buffers for a download beyond the bytes in flight. Slow clients would otherwise hold
// megabytes each of the TCP memory that players' sockets need, and their progress would show only rarely.
const maxStaticUnsent = 64 << 10

// limitUnsent applies maxStaticUnsent to a socket, which may be nil. Without it, transfers still work.
func limitUnsent(socket *net.TCPConn) {
	if socket == nil {
		return
	}
	if raw, err := socket.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) {
			_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, maxStaticUnsent)
		})
	}
}
