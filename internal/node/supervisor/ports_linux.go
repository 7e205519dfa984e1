package supervisor

import "syscall"

// reserve claims an address until this process exits, and reports false if it is claimed already. The claim is an
// abstract socket, whose name is per network namespace, as ports are. Where such sockets are forbidden, all claims succeed.
func reserve(addr string) bool {
	fd, err := syscall.Socket(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return true
	}
	if err = syscall.Bind(fd, &syscall.SockaddrUnix{Name: "@limpet/" + addr}); err != nil {
		_ = syscall.Close(fd)
	}
	return err != syscall.EADDRINUSE
}
