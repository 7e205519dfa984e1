//go:build unix

package isolate

import (
	"os"
	"syscall"
)

// Supported returns an error if this system cannot run isolated kinds.
func Supported() error { return nil }

func mapFile(f *os.File, size int) ([]byte, error) {
	return syscall.Mmap(int(f.Fd()), 0, size, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED)
}

func unmap(mem []byte) error { return syscall.Munmap(mem) }
