//go:build !linux

package logfile

import (
	"io/fs"
	"os"
	"path/filepath"
)

func (system) Create(path string, mode fs.FileMode) (File, error) {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL|os.O_SYNC, mode)
	if err != nil {
		return nil, err
	}
	return file{f}, nil
}

type file struct{ *os.File }

func (file) Unit() int64 { return sectorSize }

func (f file) Write(p []byte, offset int64) error {
	if offset == 0 {
		if dir, err := os.Open(filepath.Dir(f.Name())); err == nil {
			_, _ = dir.Sync(), dir.Close() // Windows cannot sync a directory
		}
	}
	_, err := f.WriteAt(p, offset)
	return err
}

func openForReading(path string) (*os.File, error) { return os.Open(path) }

// presence returns a function that reports whether a file exists.
func presence(path string) func() bool {
	return func() bool {
		_, err := os.Lstat(path)
		return err == nil
	}
}
