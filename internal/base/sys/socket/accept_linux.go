package socket

import (
	"net/netip"
	"syscall"
	"unsafe"
)

// Accept makes one accept4(2) on a non-blocking TCP listener. It returns a non-blocking socket that exec closes, and
// the peer's address without a zone.
func Accept(listener uintptr) (fd int, from netip.Addr, err error) {
	var peer syscall.RawSockaddrInet6
	size := uint32(unsafe.Sizeof(peer))
	n, _, errno := syscall.RawSyscall6(syscall.SYS_ACCEPT4, listener, uintptr(unsafe.Pointer(&peer)), uintptr(unsafe.Pointer(&size)),
		syscall.SOCK_NONBLOCK|syscall.SOCK_CLOEXEC, 0, 0)
	switch {
	case errno != 0:
		return -1, from, errno
	case peer.Family == syscall.AF_INET:
		from = netip.AddrFrom4((*syscall.RawSockaddrInet4)(unsafe.Pointer(&peer)).Addr)
	case peer.Family == syscall.AF_INET6:
		from = netip.AddrFrom16(peer.Addr).Unmap()
	}
	return int(n), from, nil
}

// SetOption sets a socket's integer option.
func SetOption(fd uintptr, level, name, value int) error {
	v := int32(value)
	_, _, errno := syscall.RawSyscall6(syscall.SYS_SETSOCKOPT, fd, uintptr(level), uintptr(name), uintptr(unsafe.Pointer(&v)), unsafe.Sizeof(v), 0)
	if errno != 0 {
		return errno
	}
	return nil
}

// Option returns a socket's integer option.
func Option(fd uintptr, level, name int) (int, error) {
	var v int32
	size := uint32(unsafe.Sizeof(v))
	_, _, errno := syscall.RawSyscall6(syscall.SYS_GETSOCKOPT, fd, uintptr(level), uintptr(name), uintptr(unsafe.Pointer(&v)),
		uintptr(unsafe.Pointer(&size)), 0)
	if errno != 0 {
		return 0, errno
	}
	return int(v), nil
}
