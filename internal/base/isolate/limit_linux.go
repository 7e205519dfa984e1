package isolate

import (
	"fmt"
	"os/exec"
	"syscall"
)

const rlimitData = 2

// CanLimitMemory returns an error if Config.Memory cannot be enforced on this system.
func CanLimitMemory() error { return nil }

// limitData limits the writable memory of this process. The runtime reports the allocation that exceeds the limit, and
// its goroutine.
func limitData(bytes int64) error {
	limit := syscall.Rlimit{Cur: uint64(bytes), Max: uint64(bytes)}
	if err := syscall.Setrlimit(rlimitData, &limit); err != nil {
		return fmt.Errorf("limit memory to %d bytes: %w", bytes, err)
	}
	return nil
}

// bind makes the kernel kill the child when the starting thread exits, and shields the child from terminal signals.
func bind(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}

// self is this process's executable, even if its file has been replaced.
const self = "/proc/self/exe"
