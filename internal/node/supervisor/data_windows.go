package supervisor

import (
	"os"

	"golang.org/x/sys/windows"
)

// lockFile locks f until it is closed. It reports false if another process holds the lock.
func lockFile(f *os.File) bool {
	const flags = windows.LOCKFILE_EXCLUSIVE_LOCK | windows.LOCKFILE_FAIL_IMMEDIATELY
	return windows.LockFileEx(windows.Handle(f.Fd()), flags, 0, 1, 0, new(windows.Overlapped)) == nil
}
