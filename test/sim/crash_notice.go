package sim

import (
	"bytes"
	"errors"
	"io"
	"os"
	"os/exec"
	"syscall"
)

// A process cannot report its own crash: a panic on another goroutine, a fatal error and a timeout run no deferred
// function of the test. So a second process, the monitor, reads notices from a pipe, and prints the last one when the
// pipe closes. Each notice starts with a zero byte.

// monitorVariable makes the test binary act as the monitor.
const monitorVariable = "LIMPET_SIM_MONITOR"

var toMonitor io.WriteCloser

// setCrashNotice sets the text that is printed if this process ends now.
func setCrashNotice(text string) error {
	_, err := io.WriteString(toMonitor, "\x00"+text)
	return err
}

func startMonitor() (stop func() error, err error) {
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	cmd := exec.Command(program)
	cmd.Env, cmd.Stderr = append(os.Environ(), monitorVariable+"=1"), os.Stderr
	if toMonitor, err = cmd.StdinPipe(); err != nil {
		return nil, err
	}
	return func() error { return errors.Join(toMonitor.Close(), cmd.Wait()) }, cmd.Start()
}

// runMonitor returns only if it fails.
func runMonitor() error {
	notices, err := io.ReadAll(os.Stdin)
	if err != nil {
		return err
	}
	if _, err := os.Stderr.Write(notices[bytes.LastIndexByte(notices, 0)+1:]); err != nil {
		return err
	}
	syscall.Exit(0) // os.Exit would warn that it cannot write coverage data
	return nil
}
