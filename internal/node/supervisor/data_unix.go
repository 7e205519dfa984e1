//go:build unix

package supervisor

import (
	"os"

	"golang.org/x/sys/unix"
)

// lockFile locks f until it is closed. It reports false if another process holds the lock.
func lockFile(f *os.File) bool { return unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB) == nil }
