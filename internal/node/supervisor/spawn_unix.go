//go:build unix && !linux

package supervisor

import (
	"fmt"
	"os/exec"
	"syscall"
)

// bind puts the child in the process group of a shell that waits on a pipe from this process. The pipe closes when this
// process dies, and the shell then kills its group. Unlike a pipe that the child itself watches, this also works for a
// child that hangs, or is paused by a debugger.
func bind(cmd *exec.Cmd) (release func(), err error) {
	guard := exec.Command("/bin/sh", "-c", `trap '' HUP INT TERM; read line; kill -s KILL 0`)
	guard.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	pipe, err := guard.StdinPipe()
	if err == nil {
		err = guard.Start()
	}
	if err != nil {
		return nil, fmt.Errorf("guard against orphans: %w", err)
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pgid: guard.Process.Pid}
	return func() {
		_ = pipe.Close()
		_ = guard.Wait() // it kills itself too
	}, nil
}
