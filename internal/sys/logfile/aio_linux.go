package logfile

import (
	"io"
	"io/fs"
	"os"
	"runtime"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// aioFile writes with io_submit(2), one write at a time, and waits in the runtime's poller. A blocking write would wake other
// threads to take over from its own, which costs more than the write.
type aioFile struct {
	path    string
	context uintptr
	request *iocb
	event   *os.File // an eventfd, which is signaled when a write ends
	raw     syscall.RawConn
}

// iocb and ioEvent are as in linux/aio_abi.h.
type iocb struct {
	_                      [2]uint64
	opcode                 uint16
	_                      int16
	fd                     uint32
	buffer, length, offset uint64
	_                      uint64
	flags, eventFD         uint32
}

type ioEvent struct {
	_      [2]uint64
	result int64
	_      int64
}

const (
	iocbCmdPwrite = 1
	iocbFlagResfd = 1
)

// newAIOFile returns nil if the system has no asynchronous I/O to spare.
func newAIOFile(f *os.File) *aioFile {
	fd, err := unix.Eventfd(0, unix.EFD_NONBLOCK|unix.EFD_CLOEXEC)
	if err != nil {
		return nil
	}
	a := &aioFile{path: f.Name(), event: os.NewFile(uintptr(fd), "eventfd")}
	a.request = &iocb{opcode: iocbCmdPwrite, fd: uint32(f.Fd()), flags: iocbFlagResfd, eventFD: uint32(fd)}
	if a.raw, err = a.event.SyscallConn(); err == nil {
		if _, _, errno := unix.Syscall(unix.SYS_IO_SETUP, 1, uintptr(unsafe.Pointer(&a.context)), 0); errno == 0 {
			return a
		}
	}
	_ = a.event.Close() // it is unused
	return nil
}

func (a *aioFile) write(p []byte, offset int64) error {
	defer runtime.KeepAlive(p)
	a.request.buffer, a.request.length, a.request.offset = uint64(uintptr(unsafe.Pointer(&p[0]))), uint64(len(p)), uint64(offset)
	if _, _, errno := unix.Syscall(unix.SYS_IO_SUBMIT, a.context, 1, uintptr(unsafe.Pointer(&a.request))); errno != 0 {
		return &fs.PathError{Op: "write", Path: a.path, Err: errno}
	}
	result, err := a.wait()
	switch {
	case err != nil:
	case result < 0:
		err = syscall.Errno(-result)
	case result < int64(len(p)):
		err = io.ErrShortWrite
	default:
		return nil
	}
	return &fs.PathError{Op: "write", Path: a.path, Err: err}
}

// wait returns the result of the write. The poller reports every signal, even though the eventfd is never read.
func (a *aioFile) wait() (result int64, err error) {
	pollErr := a.raw.Read(func(uintptr) bool {
		var event ioEvent
		var noWait unix.Timespec
		n, _, errno := unix.RawSyscall6(unix.SYS_IO_GETEVENTS, a.context, 0, 1, uintptr(unsafe.Pointer(&event)), uintptr(unsafe.Pointer(&noWait)), 0)
		if result = event.result; errno != 0 && errno != unix.EINTR { // a signal interrupts it only if there is no event
			err = errno
		}
		return n == 1 || err != nil
	})
	if pollErr != nil {
		return 0, pollErr
	}
	return result, err
}

func (a *aioFile) close() {
	_, _, _ = unix.Syscall(unix.SYS_IO_DESTROY, a.context, 0, 0) // it fails only for an invalid context
	_ = a.event.Close()
}
