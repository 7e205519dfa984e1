//go:build linux

package serve

import (
	"os"
	"path/filepath"
	"testing"
)

func TestReserveIsSpentOnlyOnAFullDisk(t *testing.T) {
	path := filepath.Join(t.TempDir(), reserveFile)
	for _, step := range []struct {
		free, size int64
		spent      bool
	}{{0, 0, false}, {1 << 30, reserveBytes, false}, {10 << 20, reserveBytes, false}, {0, 0, true}, {reserveBytes, 0, false}} {
		spent, err := spendReserve(path, step.free)
		must(t, err)
		must(t, fillReserve(path, step.free))
		var size int64
		if info, err := os.Stat(path); err == nil {
			size = info.Size()
		}
		if spent != step.spent || size != step.size {
			t.Errorf("%+v: spent %t, and %d bytes are reserved", step, spent, size)
		}
	}
}
