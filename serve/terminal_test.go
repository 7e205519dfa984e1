//go:build integration && e2e && linux

package serve

import (
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/test/support/wait"
)

// The rooms are saved when the server stops after the reader of its log is gone.
func TestStopWithoutALog(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		open   func() (reader, writer *os.File, err error)
		signal syscall.Signal
		status int
	}{"pipe": {os.Pipe, syscall.SIGINT, 0}, "terminal": {openTerminal, syscall.SIGHUP, 1}} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t, variant{Version: "v1"})
			reader, writer, err := c.open()
			must(t, err)
			server := m.command("serve", "--listen", m.listen, "--ops", freeAddr(t), "--hosts", "1")
			server.Stdout, server.Stderr = writer, writer
			must(t, server.Start())
			exited, read := make(chan struct{}), make(chan struct{})
			go func() { defer close(exited); _ = server.Wait() }()
			go func() { defer close(read); _, _ = io.Copy(io.Discard, reader) }()
			t.Cleanup(func() { _ = server.Process.Kill(); <-exited })
			wait.For(t, "the server has started", func() error { return m.command("rollout").Run() })
			ann := m.join(client.NewGuest, 0)
			ann.play("v1", "")
			must(t, reader.Close())
			wait.Receive(t, "the reader is closed", read)
			// A child of another test may hold a copy of the reader until it executes its program.
			wait.Until(t, "writes fail", func() bool { _, err := writer.WriteString("."); return err != nil })
			must(t, errors.Join(writer.Close(), server.Process.Signal(c.signal)))
			if wait.Receive(t, "the server exits", exited); server.ProcessState.ExitCode() != c.status {
				t.Fatalf("stopped with %v", server.ProcessState)
			}
			ann.Close() // or it would repeat its input
			m.serve("--hosts", "1")
			m.join(client.NewGuest, ann.count).play("v1", "")
		})
	}
}

func openTerminal() (master, terminal *os.File, err error) {
	fd, err := unix.Open("/dev/ptmx", unix.O_RDWR|unix.O_NOCTTY|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil, nil, err
	}
	n, err := unix.IoctlGetInt(fd, unix.TIOCGPTN)
	if err = errors.Join(err, unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0)); err == nil {
		terminal, err = os.OpenFile(fmt.Sprint("/dev/pts/", n), os.O_RDWR|unix.O_NOCTTY, 0)
	}
	return os.NewFile(uintptr(fd), "ptmx"), terminal, err
}
