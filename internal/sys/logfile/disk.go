package logfile

import (
	"io/fs"
	"os"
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
