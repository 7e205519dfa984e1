//go:build e2e

package e2e

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// TestSystemdTakesTheUnits has systemd verify the units in deploy/.
func TestSystemdTakesTheUnits(t *testing.T) {
	dir := t.TempDir()
	args := []string{"verify", "--man=no", "--recursive-errors=no"}
	for _, program := range []string{"roomd", "gatewayd"} {
		name := "limpet-" + program + "@.service"
		unit, err := os.ReadFile(filepath.Join("../../deploy/systemd", name))
		if err != nil {
			t.Fatal(err)
		}
		// The programs need not be installed, nor the user exist.
		unit = bytes.Replace(unit, []byte("ExecStart="+program), []byte("ExecStart=true"), 1)
		template, instance := filepath.Join(dir, name), filepath.Join(dir, "limpet-"+program+"@node-1.service")
		if err := os.WriteFile(template, unit, 0o644); err != nil {
			t.Fatal(err)
		}
		if err := os.Symlink(template, instance); err != nil {
			t.Fatal(err)
		}
		args = append(args, instance)
	}
	out, err := exec.CommandContext(t.Context(), "systemd-analyze", args...).CombinedOutput()
	if err != nil || bytes.Contains(out, []byte("limpet-")) {
		t.Errorf("systemd-analyze verify: %v\n%s", err, out)
	}
}
