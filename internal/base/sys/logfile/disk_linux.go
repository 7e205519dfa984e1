package logfile

import (
	"os"
	"unsafe"

	"golang.org/x/sys/unix"
)

// syncFlag makes each write durable, but not the file's modification time.
const syncFlag = unix.O_DSYNC

// bypassCache turns direct I/O on, and returns its unit. It returns 0 unless the file system reports one, as most do from Linux 6.1.
func bypassCache(f *os.File) (unit int64) {
	var info unix.Statx_t
	err := unix.Statx(int(f.Fd()), "", unix.AT_EMPTY_PATH, unix.STATX_DIOALIGN, &info)
	if err != nil || info.Dio_offset_align == 0 || max(info.Dio_offset_align, info.Dio_mem_align) > pageSize {
		return 0
	}
	if _, err := unix.FcntlInt(f.Fd(), unix.F_SETFL, unix.O_DIRECT); err != nil {
		return 0
	}
	return int64(info.Dio_offset_align)
}

// presence returns a function that reports whether a file exists. It makes a raw system call, like package socket, because the
// kernel has the name in its cache.
func presence(path string) func() bool {
	name, cwd := append([]byte(path), 0), unix.AT_FDCWD
	return func() bool {
		_, _, errno := unix.RawSyscall(unix.SYS_FACCESSAT, uintptr(cwd), uintptr(unsafe.Pointer(&name[0])), unix.F_OK)
		return errno == 0
	}
}
