package offsite

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
	"github.com/limpet-games/limpet/test/support/memstore"
)

func TestExportWritesOnlyToItsOwnDirectory(t *testing.T) {
	s, to := newServer(t), Destination(filepath.Join(t.TempDir(), "new"))
	cfg := ExportConfig{Dir: s.dir, Store: s.dir.Path(datadir.Store)}
	must(t, errors.Join(Export(t.Context(), to, cfg), Export(t.Context(), to, cfg)))
	if all, err := to.List(t.Context(), ""); err != nil || len(all) != 2 {
		t.Errorf("it has %d backups, %v", len(all), err)
	}
	if info, err := os.Stat(string(to)); err != nil || runtime.GOOS != "windows" && info.Mode().Perm() != 0o700 {
		t.Errorf("the directory: %v, %v", info, err)
	}
	for _, other := range []Destination{Destination(filepath.Dir(string(to))), Destination(to.OwnKey()), DefaultOf(s.dir), "s3://games/a"} {
		if err := Export(t.Context(), other, cfg); err == nil {
			t.Errorf("it writes to %s", other)
		}
	}
	if err := to.Check(t.Context(), s.dir, false); err == nil {
		t.Error("a server may back up to that directory")
	}
}

func TestFailedExportLeavesWhatWasThere(t *testing.T) {
	redis, to := memstore.New(), Destination(t.TempDir())
	must(t, Export(t.Context(), to, ExportConfig{Redis: redis}))
	redis.Flush()
	if err := Export(t.Context(), to, ExportConfig{Redis: redis}); !strings.Contains(fmt.Sprint(err), "has lost data") {
		t.Errorf("the backup of an emptied Redis: %v", err)
	}
	if all, err := to.List(t.Context(), ""); err != nil || len(all) != 1 {
		t.Errorf("it has %d backups, %v", len(all), err)
	}
	other := filepath.Join(t.TempDir(), "new")
	if err := Export(t.Context(), Destination(other), ExportConfig{Store: t.TempDir()}); err == nil || datadir.Dir(other).Has() {
		t.Errorf("without a store: %v, or the directory is left", err)
	}
}

func TestExportLacksTheCredentialsOfTheBucket(t *testing.T) {
	s, to, unpacked := newServer(t), Destination(t.TempDir()), datadir.Dir(t.TempDir())
	own, err := ParseDestination("s3://hidden:hidden/@games/a?endpoint=http://127.0.0.1:1&token=hidden")
	must(t, errors.Join(err, own.Prepare(s.dir)))
	must(t, Export(t.Context(), to, ExportConfig{Dir: s.dir, Store: s.dir.Path(datadir.Store)}))
	r, err := to.Repository("")
	must(t, err)
	all, err := remote.List(t.Context(), r.Bucket)
	must(t, err)
	m, err := r.Manifest(t.Context(), all[0])
	must(t, errors.Join(err, r.RestoreFiles(t.Context(), m, string(unpacked), []string{datadir.BackupURL})))
	if got, err := LastDestination(unpacked); !strings.HasPrefix(string(got), "s3://games/a?") || strings.Contains(string(got), "hidden") {
		t.Errorf("got %q, %v", got, err)
	}
}
