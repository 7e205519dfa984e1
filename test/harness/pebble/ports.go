package pebble

import (
	"os"
	"sync/atomic"
	"syscall"
	"testing"
)

var portsTried atomic.Int32

// FreePort returns an unused port for a program that must know its port in advance. It lies below the range from which
// the kernel assigns ports, and no other call in this process returns it.
func FreePort(t testing.TB) int {
	t.Helper()
	const first, count = 10_000, 8_000
	for range count {
		port := first + (os.Getpid()%count*101+int(portsTried.Add(1)))%count
		if canBind(t, port) {
			return port
		}
	}
	t.Fatal("no port is free")
	return 0
}

// canBind reports whether nothing listens on a loopback port. It must not listen there itself: a process that another test
// is starting holds copies of all sockets until it calls exec, which would keep the port in use.
func canBind(t testing.TB, port int) bool {
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	must(t, err)
	defer func() { must(t, syscall.Close(fd)) }()
	syscall.CloseOnExec(fd)
	must(t, syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1))
	return syscall.Bind(fd, &syscall.SockaddrInet4{Port: port, Addr: [4]byte{127, 0, 0, 1}}) == nil
}
