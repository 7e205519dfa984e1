//go:build integration

package main

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/internal/base/sys/process"
)

func TestTheReadmesCommandsBuildLimpet(t *testing.T) {
	t.Parallel()
	bin := t.TempDir()
	run := func(argv ...string) (string, error) {
		cmd := exec.CommandContext(t.Context(), argv[0], argv[1:]...)
		cmd.Dir, cmd.Env = "../..", append(cmd.Environ(), "GOBIN="+bin)
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	if out, err := run("go", "run", "./cmd/demo", "--hosts", "0"); err == nil || !strings.Contains(out, "limpet dev: ") {
		t.Errorf("the demo does not pass on its arguments and limpet dev's status: %v\n%s", err, out)
	}
	if out, err := run("go", "run", "./cmd/install"); err != nil {
		t.Fatalf("install: %v\n%s", err, out)
	}
	if out, err := run(filepath.Join(bin, process.Exe("limpet")), "help"); err != nil || !strings.Contains(out, "dev") {
		t.Errorf("the installed command: %v\n%s", err, out)
	}
}
