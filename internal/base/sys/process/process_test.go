package process

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/test/support/wait"
)

func TestEachStopIsRelayed(t *testing.T) {
	self, err := os.FindProcess(os.Getpid())
	if err != nil {
		t.Fatal(err)
	}
	stops := make(chan os.Signal, 1)
	defer NotifyStop(stops)()
	for range 2 {
		if err := Stop(self); err != nil {
			t.Fatal(err)
		}
		wait.Receive(t, "the request to stop", stops)
	}
}

func TestIsProgram(t *testing.T) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	library := filepath.Join(dir, Exe("library")) // as go build -o writes for a package other than main
	if err := os.WriteFile(library, []byte("!<arch>\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]bool{self: true, library: false, dir: false, filepath.Join(dir, "missing"): false} {
		if got := IsProgram(path); got != want {
			t.Errorf("IsProgram(%q) = %v, want %v", path, got, want)
		}
	}
}

func TestShellInterpretsTheLine(t *testing.T) {
	cmd := Shell(t.Context(), `echo "a  & b"&& exit 3`)
	out, _ := cmd.Output()
	if got := strings.Trim(string(out), "\"\r\n"); got != "a  & b" || cmd.ProcessState.ExitCode() != 3 {
		t.Errorf("output %q, %v", out, cmd.ProcessState)
	}
}

func TestCPUTimeAdvances(t *testing.T) {
	before := CPUTime()
	wait.Until(t, "CPU time advances", func() bool {
		for range 1000 {
			CPUTime()
		}
		return CPUTime() > before
	})
}

func TestWaitForParentEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { defer close(done); WaitForParent(ctx) }()
	cancel()
	wait.Receive(t, "the wait ends", done)
}
