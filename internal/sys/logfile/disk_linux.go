package logfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"unsafe"

	"golang.org/x/sys/unix"
)

func (system) Create(path string, mode fs.FileMode) (File, error) {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL|unix.O_DSYNC, mode)
	if err != nil {
		return nil, err
	}
	return &file{File: f, directUnit: bypassCache(f)}, nil
}

// file writes only the sectors of a batch, where the file system allows that. The page cache would write 4 KiB.
type file struct {
	*os.File
	directUnit int64    // 0 if writes go through the page cache
	size       int64    // so far
	async      *aioFile // nil if writes block a thread
}

func (f *file) Unit() int64 { return max(f.directUnit, sectorSize) }

func (f *file) Write(p []byte, offset int64) error {
	end := offset + int64(len(p))
	if f.async != nil && end <= f.size { // the kernel blocks anyway while it extends a file
		return f.async.write(p, offset)
	}
	if offset == 0 {
		if err := syncDir(filepath.Dir(f.Name())); err != nil {
			return err
		}
		if f.directUnit > 0 {
			f.async = newAIOFile(f.File)
		}
	}
	_, err := f.WriteAt(p, offset)
	f.size = max(f.size, end)
	return err
}

func (f *file) Close() error {
	if f.async != nil {
		f.async.close()
	}
	return f.File.Close()
}

func syncDir(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	if err = dir.Sync(); errors.Is(err, unix.EINVAL) { // not every file system supports it
		err = nil
	}
	return errors.Join(err, dir.Close())
}

// openForReading bypasses the page cache if the writer does, because open(2) warns against mixing both ways.
func openForReading(path string) (*os.File, error) {
	f, err := os.Open(path)
	if err == nil {
		bypassCache(f)
	}
	return f, err
}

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
