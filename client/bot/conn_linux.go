package bot

import (
	"io"
	"net"
	"os"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// stampedReader returns a reader of c that records in at when the kernel has received the last byte of each read. It does so only
// on loopback: after a lost packet, that time would omit the wait for the retransmission.
func stampedReader(c net.Conn, at *arrival) io.Reader {
	at.unixNano.Store(0)
	tcp, ok := c.(*net.TCPConn)
	if peer, _ := c.RemoteAddr().(*net.TCPAddr); !ok || peer == nil || !peer.IP.IsLoopback() {
		return c
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return c // it reports the error too
	}
	// Without the option, reads have no timestamps.
	_ = raw.Control(func(fd uintptr) { _ = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_TIMESTAMPNS, 1) })
	r := &stamped{raw: raw, at: at}
	r.try = r.receive
	return r
}

type stamped struct {
	raw syscall.RawConn
	at  *arrival
	try func(fd uintptr) bool // receive

	// The state of a call.
	data    unix.Iovec
	n       int
	errno   syscall.Errno
	control struct {
		unix.Cmsghdr
		stamp unix.Timespec
	}
}

func (r *stamped) Read(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	r.data.Base, r.control.stamp = &p[0], unix.Timespec{}
	r.data.SetLen(len(p))
	switch err := r.raw.Read(r.try); {
	case err != nil:
		return 0, err
	case r.errno != 0:
		return 0, os.NewSyscallError("read", r.errno)
	case r.n == 0:
		return 0, io.EOF
	}
	r.at.unixNano.Store(r.control.stamp.Nano())
	return r.n, nil
}

// receive never blocks, so it is not interrupted, and the runtime need not know of it.
func (r *stamped) receive(fd uintptr) (done bool) {
	m := unix.Msghdr{Iov: &r.data, Iovlen: 1, Control: (*byte)(unsafe.Pointer(&r.control))}
	m.SetControllen(int(unsafe.Sizeof(r.control)))
	n, _, errno := unix.RawSyscall(unix.SYS_RECVMSG, fd, uintptr(unsafe.Pointer(&m)), 0)
	r.n, r.errno = int(n), errno
	return errno != unix.EAGAIN
}
