//go:build linux

package recovery

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"os"
	"path"
	"path/filepath"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/backup"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
)

// archiveOf returns a backup of a data directory as releases up to 0.13.0 have written it. It has no rooms without a store.
func archiveOf(t *testing.T, dir datadir.Dir) []byte {
	var file bytes.Buffer
	compressed := gzip.NewWriter(&file)
	archive := tar.NewWriter(compressed)
	add := func(name, from string) error {
		data, err := os.ReadFile(from)
		must(t, errors.Join(err, archive.WriteHeader(&tar.Header{Name: name, Size: int64(len(data)), ModTime: time.Now()})))
		_, err = archive.Write(data)
		return err
	}
	must(t, backup.EachSecret(os.DirFS(string(dir)), func(name string) error { return add(name, dir.Path(name)) }))
	if backup.HasStore(dir.Path(datadir.Store)) {
		copied := filepath.Join(t.TempDir(), "copy")
		must(t, sqlitestore.Backup(t.Context(), dir.Path(datadir.Store), copied))
		must(t, add(path.Join(datadir.Store, sqlitestore.FileName), copied))
	}
	must(t, errors.Join(archive.Close(), compressed.Close()))
	return file.Bytes()
}
