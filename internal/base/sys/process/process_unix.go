//go:build unix

package process

import (
	"context"
	"os"
	"os/exec"
	"syscall"
	"time"
)

// Exe returns the file name of a program on this system.
func Exe(name string) string { return name }

// IsProgram reports whether path is a file that the system may be able to execute.
func IsProgram(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular() && info.Mode()&0o111 != 0
}

// Shell returns a command that runs a line in the system's shell.
func Shell(ctx context.Context, line string) *exec.Cmd {
	return exec.CommandContext(ctx, "sh", "-c", line)
}

// Stop asks a process to shut down. It ends one that has not called NotifyStop.
func Stop(p *os.Process) error { return p.Signal(syscall.SIGTERM) }

func relayStops(chan<- os.Signal) (cancel func()) { return func() {} }

// CPUTime returns the CPU time that this process has used, or 0 if unknown.
func CPUTime() time.Duration {
	var u syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_SELF, &u) != nil {
		return 0
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// WaitForParent blocks until the parent of this process exits or ctx is done.
func WaitForParent(ctx context.Context) {
	for parent := os.Getppid(); os.Getppid() == parent; {
		select {
		case <-ctx.Done():
			return
		case <-time.After(500 * time.Millisecond):
		}
	}
}

// EnableANSI makes a terminal interpret ANSI escape sequences, and reports whether it does.
func EnableANSI(*os.File) bool { return true }
