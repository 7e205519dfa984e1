package textfile

import (
	"os"
	"path/filepath"
	"testing"
)

func TestStampChangesWithTheFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	last := StampOf(path)
	if !last.Equal(StampOf(path)) {
		t.Error("a missing file has changed")
	}
	for _, text := range []string{"created", "written again"} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		now := StampOf(path)
		if now.Equal(last) || !now.Equal(StampOf(path)) {
			t.Errorf("%s: equal to the previous stamp: %v, want only equal to itself", text, now.Equal(last))
		}
		last = now
	}
}
