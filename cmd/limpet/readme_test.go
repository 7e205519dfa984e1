//go:build integration

package main

import (
	"os"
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
	// Its paths are trimmed, and it runs elsewhere, so only the installer can have told it of the checkout.
	create := exec.CommandContext(t.Context(), filepath.Join(bin, process.Exe("limpet")), "new", "mygame")
	create.Dir = t.TempDir()
	if out, err := create.CombinedOutput(); err != nil {
		t.Fatalf("the installed command: %v\n%s", err, out)
	}
	if mod, err := os.ReadFile(filepath.Join(create.Dir, "mygame", "go.mod")); err != nil || !strings.Contains(string(mod), "\nreplace ") {
		t.Errorf("the new game does not use the checkout: %v\n%s", err, mod)
	}
}
