package host

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/rooms"
)

func TestTestCopyRunsOnlyItsOwnTasksAndOnlyOnRequest(t *testing.T) {
	dir := datadir.Dir(t.TempDir())
	t.Setenv(flags.ServeDataVariable, string(dir))
	if tasksOfTestCopy() != nil {
		t.Fatal("an original withholds tasks")
	}
	marker, copied := dir.Path(datadir.TestCopy), time.Now().Add(-time.Hour)
	if err := errors.Join(os.MkdirAll(filepath.Dir(marker), 0o700), os.WriteFile(marker, nil, 0o600), os.Chtimes(marker, copied, copied)); err != nil {
		t.Fatal(err)
	}
	for flag, runsOwn := range map[string]bool{"": false, "false": false, "true": true} {
		t.Setenv(flags.EnvName("run-tasks"), flag)
		withhold := tasksOfTestCopy()
		if original, own := withhold(rooms.Task{Age: 2 * time.Hour}), withhold(rooms.Task{Age: time.Minute}); original == nil || (own == nil) != runsOwn {
			t.Errorf("with --run-tasks=%s, the original's task fails with %v, and the copy's with %v", flag, original, own)
		}
	}
}
