//go:build unix

package processtest

import (
	"bytes"
	"fmt"
	"os"
	"syscall"
)

// Alive reports whether a process is running. A zombie is not.
func Alive(pid int) bool {
	if syscall.Kill(pid, 0) != nil {
		return false
	}
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid)) // only on Linux, where a container's init may not reap
	return !bytes.Contains(stat, []byte(") Z "))
}
