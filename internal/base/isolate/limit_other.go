//go:build unix && !linux

package isolate

import (
	"fmt"
	"os/exec"
	"runtime"
	"syscall"
)

// CanLimitMemory returns an error if Config.Memory cannot be enforced on this system.
func CanLimitMemory() error {
	return fmt.Errorf("process memory cannot be limited on %s", runtime.GOOS)
}

func limitData(int64) error { return CanLimitMemory() }

func bind(cmd *exec.Cmd) { cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} }

const self = ""
