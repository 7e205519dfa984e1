package simdisk

import (
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	sqlite3 "modernc.org/sqlite/lib"

	"github.com/limpet-games/limpet/internal/base/sys/logfile"
)

func init() {
	logfile.Simulated = func(prefix string) logfile.Disk {
		if d, ok := mounted.Load(filepath.Dir(prefix)); ok {
			return logDisk{d.(*Disk)}
		}
		return nil
	}
}

// logDisk is a Disk as package logfile uses it.
type logDisk struct{ disk *Disk }

func (d logDisk) Create(path string, mode fs.FileMode) (logfile.File, error) {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return nil, err
	}
	return logFile{d.disk, f}, nil
}

func (d logDisk) Remove(path string) error {
	if !d.disk.remove(filepath.Base(path)) {
		return syscall.EIO
	}
	return os.Remove(path)
}

type logFile struct {
	disk *Disk
	real *os.File
}

func (f logFile) Unit() int64 { return sectorSize }

func (f logFile) Write(p []byte, offset int64) error {
	name := filepath.Base(f.real.Name())
	written, code := f.disk.write(name, offset, p)
	if _, err := f.real.WriteAt(p[:written], offset); err != nil {
		panic("simdisk: the real disk has failed under " + f.disk.dir) // an error would pass for a simulated one
	}
	if code == sqlite3.SQLITE_FULL {
		return syscall.ENOSPC
	}
	if code != sqlite3.SQLITE_OK || !f.disk.sync(name) {
		return syscall.EIO
	}
	return nil
}

func (f logFile) Close() error { return f.real.Close() }
