//go:build linux

package serve

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/limpet-games/limpet/internal/supervisor/datadir"
)

func dataWith(t *testing.T, key string) datadir.Dir {
	dir := t.TempDir()
	must(t, os.CopyFS(dir, fstest.MapFS{
		"lock": {}, datadir.ClusterKey: {Data: []byte(key)}, "certificates/ca/" + key + ".crt": {Data: []byte(key)},
	}))
	return datadir.Dir(dir)
}

func TestRestoreKeepsWhatItReplaces(t *testing.T) {
	var backup bytes.Buffer
	must(t, writeBackup(t.Context(), datadir.Found{Dir: dataWith(t, "saved"), State: datadir.State{Redis: true}}, "", &backup))
	dir := dataWith(t, "later")
	var said bytes.Buffer
	if must(t, restore(t.Context(), &backup, dir, &said)); !bytes.Contains(said.Bytes(), []byte("--redis")) {
		t.Errorf("no word of the missing rooms in %q", &said)
	}
	kept, err := filepath.Glob(dir.Path("replaced-*"))
	if err != nil || len(kept) != 1 {
		t.Fatalf("kept %v, %v", kept, err)
	}
	old := filepath.Base(kept[0]) + "/"
	want := map[string]string{
		"lock": "", inRedisFile: "", datadir.ClusterKey: "saved", "certificates/ca/saved.crt": "saved",
		old + datadir.ClusterKey: "later", old + "certificates/ca/later.crt": "later",
	}
	if got := contents(t, string(dir)); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestBadBackupChangesNothing(t *testing.T) {
	archive := func(names ...string) []byte {
		var b bytes.Buffer
		compressed := gzip.NewWriter(&b)
		w := tar.NewWriter(compressed)
		for _, name := range names {
			must(t, w.WriteHeader(&tar.Header{Name: name, Size: 4}))
			_, err := io.WriteString(w, "junk")
			must(t, err)
		}
		must(t, errors.Join(w.Close(), compressed.Close()))
		return b.Bytes()
	}
	good := archive(datadir.ClusterKey)
	for name, backup := range map[string][]byte{
		"empty": nil, "truncated": good[:len(good)-4], "no secrets": archive(),
		"damaged store": archive(datadir.ClusterKey, storeEntry), "escape": archive(datadir.ClusterKey, "secrets/../../x"),
		"other entry": archive(datadir.ClusterKey, "run/host-1"),
	} {
		dir := dataWith(t, "key")
		before := contents(t, string(dir))
		if err := restore(t.Context(), bytes.NewReader(backup), dir, io.Discard); err == nil {
			t.Errorf("%s: restored", name)
		} else if name == "truncated" && !strings.Contains(err.Error(), "truncated\nnothing was changed") {
			t.Errorf("%s: %v", name, err)
		}
		if after := contents(t, string(dir)); !maps.Equal(before, after) {
			t.Errorf("%s: the directory now has %v", name, after)
		}
	}
}

func TestBackupReplacesOnlyBackups(t *testing.T) {
	found := datadir.Found{Dir: dataWith(t, "key"), State: datadir.State{Redis: true}}
	name := filepath.Join(t.TempDir(), "backup")
	must(t, errors.Join(backupToFile(t.Context(), found, name), backupToFile(t.Context(), found, name)))
	if info, err := os.Stat(name); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the backup: %v, %v", info, err)
	}
	if err := backupToFile(t.Context(), found, found.Dir.Path(datadir.ClusterKey)); err == nil {
		t.Error("another file was overwritten")
	}
}
