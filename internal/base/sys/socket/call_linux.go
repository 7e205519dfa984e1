package socket

import (
	"syscall"
	"unsafe"
)

// On a socket, send(2) and recv(2) are 10% cheaper than write(2) and read(2), which first dispatch on the file type.

// Raw reports whether Read and Write work on this system. Where they do not, use the methods of net.Conn.
const Raw = true

// Write makes one send(2) on a non-blocking socket.
func Write(fd uintptr, p []byte) (int, error) {
	return call(syscall.SYS_SENDTO, fd, p, syscall.MSG_DONTWAIT|syscall.MSG_NOSIGNAL)
}

// Read makes one recv(2) on a non-blocking socket.
func Read(fd uintptr, p []byte) (int, error) {
	return call(syscall.SYS_RECVFROM, fd, p, syscall.MSG_DONTWAIT)
}

// IsSilent reports whether a read from a socket would wait.
func IsSilent(fd uintptr) bool {
	var next [1]byte
	_, err := call(syscall.SYS_RECVFROM, fd, next[:], syscall.MSG_DONTWAIT|syscall.MSG_PEEK)
	return err == syscall.EAGAIN
}

func call(number, fd uintptr, p []byte, flags uintptr) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	n, _, errno := syscall.RawSyscall6(number, fd, uintptr(unsafe.Pointer(unsafe.SliceData(p))), uintptr(len(p)), flags, 0, 0)
	if errno != 0 {
		return -1, errno
	}
	return int(n), nil
}
