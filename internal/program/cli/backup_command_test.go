package cli

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/internal/ops/backup"
	"github.com/limpet-games/limpet/snapshot"
)

func TestBackupExplainsMistakes(t *testing.T) {
	store, none := t.TempDir(), filepath.Join(t.TempDir(), "none")
	if err := backup.WithTables(t.Context(), store, func(snapshot.Tables) error { return nil }); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		args   []string
		status int
		says   string
	}{
		{nil, 2, "want one of DIR"},
		{[]string{none, "--check"}, 2, "want one of DIR"},
		{[]string{none}, 1, "--data"},
		{[]string{none, "--data", none}, 1, none + " is not a data directory"},
		{[]string{"-", "--data", store}, 1, "a backup is a directory"},
		{[]string{none + ".tar.gz", "--data", store}, 1, "a backup is a directory"},
		{[]string{store, "--data", store}, 1, "has other files"},
		{[]string{t.TempDir(), "--data", store}, 0, "the rooms, but no secrets"},
	} {
		status, out, errOut := say(append([]string{"backup"}, tt.args...)...)
		if status != tt.status || !strings.Contains(out+errOut, tt.says) {
			t.Errorf("%v: status %d, %q, %q", tt.args, status, out, errOut)
		}
	}
	if left, err := filepath.Glob(none + "*"); err != nil || len(left) > 0 {
		t.Errorf("failed commands have left %q, %v", left, err)
	}
}
