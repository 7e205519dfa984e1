//go:build integration

package integration

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
)

// TestBrowserPlaysTheDemo has two players meet in Chromium, on the cluster of limpet dev.
func TestBrowserPlaysTheDemo(t *testing.T) {
	t.Parallel()
	ctx := testContext(t)
	data := t.TempDir()
	dev := exec.Command(program(t, "cmd/limpet"), "dev", "--port", "0", "--data", data)
	dev.Dir, dev.Stdout = t.TempDir(), t.Output()
	dev.Stderr = dev.Stdout
	if err := dev.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := errors.Join(dev.Process.Signal(syscall.SIGINT), dev.Wait()); err != nil {
			t.Errorf("stop limpet dev: %v", err)
		}
	})
	var state struct {
		Ready bool
		Demo  string
	}
	retry(ctx, t, "start limpet dev", func() error {
		text, err := os.ReadFile(filepath.Join(data, "dev.json"))
		if err != nil {
			return err
		}
		if err := json.Unmarshal(text, &state); err != nil {
			return err
		}
		if !state.Ready {
			return errors.New("not ready")
		}
		return nil
	})
	if out, err := exec.CommandContext(ctx, "node", "../../web/test/meet.mjs", state.Demo).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
