package logfile

import (
	"io/fs"
	"os"
	"path/filepath"

	"github.com/limpet-games/limpet/internal/base/sys/atomicfile"
)

// A Disk holds the files of logs.
type Disk interface {
	// Create creates a file that does not exist. Its name is durable once a write to it is.
	Create(path string, mode fs.FileMode) (File, error)
	Remove(path string) error
}

// A File is a file that is being written. It is not safe for concurrent use.
type File interface {
	// Unit returns the number of which the offsets and lengths of writes must be multiples.
	Unit() int64
	// Write returns once p is durable.
	Write(p []byte, offset int64) error
	Close() error
}

// Simulated returns the disk that a test has put under a prefix, or nil. Only an init function may set it.
var Simulated = func(prefix string) Disk { return nil }

func diskOf(prefix string) Disk {
	if d := Simulated(prefix); d != nil {
		return d
	}
	return system{}
}

// system is the real disk.
type system struct{}

func (system) Remove(path string) error { return os.Remove(path) }

func (system) Create(path string, mode fs.FileMode) (File, error) {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL|syncFlag, mode)
	if err != nil {
		return nil, err
	}
	return file{f, max(bypassCache(f), sectorSize)}, nil
}

// file writes only the sectors of a batch, where the file system allows that. The page cache would write 4 KiB.
//
// A write blocks its thread. Linux's asynchronous I/O would only move that cost to the kernel's threads, and keeps the sockets of a
// process that has crashed open for 30 ms, by which it delays the failover.
type file struct {
	*os.File
	unit int64
}

func (f file) Unit() int64 { return f.unit }

func (f file) Write(p []byte, offset int64) error {
	if offset == 0 {
		if err := atomicfile.SyncDir(filepath.Dir(f.Name())); err != nil {
			return err
		}
	}
	_, err := f.WriteAt(p, offset)
	return err
}

// openForReading bypasses the page cache if the writer does, because open(2) warns against mixing both ways.
func openForReading(path string) (*os.File, error) {
	f, err := os.Open(path)
	if err == nil {
		bypassCache(f)
	}
	return f, err
}
