//go:build linux

package recovery

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/backup/offsite"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// restore carries a request out, and returns the notes.
func restore(t *testing.T, r Request) (string, error) {
	r.UID, r.Game, r.Build = os.Geteuid(), "game", "v1"
	p, err := NewPlan(t.Context(), r)
	if err != nil {
		return "", err
	}
	report, err := p.Apply(t.Context())
	return strings.Join(report.Notes, "\n"), err
}

func fileOf(data []byte) func() (io.ReadCloser, error) {
	return func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(data)), nil }
}

func contents(t *testing.T, dir string) map[string]string {
	all := map[string]string{}
	must(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		raw, err := os.ReadFile(filepath.Join(dir, name))
		all[name] = string(raw)
		return err
	}))
	return all
}

func dataWith(t *testing.T, key string) datadir.Dir {
	dir := t.TempDir()
	must(t, os.CopyFS(dir, fstest.MapFS{
		"lock": {}, datadir.RoomsInRedis: {}, datadir.ClusterKey: {Data: []byte(key)}, "certificates/ca/" + key + ".crt": {Data: []byte(key)},
	}))
	return datadir.Dir(dir)
}

func TestRestoreKeepsWhatItReplaces(t *testing.T) {
	file := archiveOf(t, dataWith(t, "saved"))
	dir := dataWith(t, "later")
	said, err := restore(t, Request{Dir: dir, File: fileOf(file)})
	must(t, err)
	if !strings.Contains(said, "--redis") {
		t.Errorf("no word of the missing rooms in %q", said)
	}
	kept, err := filepath.Glob(dir.Path("replaced-*"))
	if err != nil || len(kept) != 1 {
		t.Fatalf("kept %v, %v", kept, err)
	}
	old := filepath.Base(kept[0]) + "/"
	want := map[string]string{
		"lock": "", datadir.RoomsInRedis: "", datadir.ClusterKey: "saved", "certificates/ca/saved.crt": "saved",
		old + datadir.ClusterKey: "later", old + "certificates/ca/later.crt": "later",
	}
	got := contents(t, string(dir))
	delete(got, datadir.ServerID)
	if !maps.Equal(got, want) {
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
	for name, file := range map[string][]byte{
		"empty": nil, "truncated": good[:len(good)-4], "no secrets": archive(),
		"damaged store": archive(datadir.ClusterKey, "store/limpet.db"), "escape": archive(datadir.ClusterKey, "secrets/../../x"),
		"other entry": archive(datadir.ClusterKey, "run/host-1"),
	} {
		dir := dataWith(t, "key")
		before := contents(t, string(dir))
		if _, err := restore(t, Request{Dir: dir, File: fileOf(file)}); err == nil {
			t.Errorf("%s: restored", name)
		} else if name == "truncated" && !strings.Contains(err.Error(), "truncated\nnothing was changed") {
			t.Errorf("%s: %v", name, err)
		}
		if after := contents(t, string(dir)); !maps.Equal(before, after) {
			t.Errorf("%s: the directory now has %v", name, after)
		}
	}
}

func TestServerDoesNotStartAfterAFailedRestore(t *testing.T) {
	file := archiveOf(t, dataWith(t, "key"))
	for name, r := range map[string]Request{"truncated": {File: fileOf(file[:40])}, "no backups": {From: t.TempDir()}} {
		r.Dir = datadir.Dir(t.TempDir())
		if _, err := restore(t, r); err == nil || CheckFinished(r.Dir) == nil {
			t.Errorf("%s: the server may start after %v", name, err)
		}
		_, err := restore(t, Request{Dir: r.Dir, File: fileOf(file)})
		must(t, errors.Join(err, CheckFinished(r.Dir)))
	}
}

func TestInterruptedRestoreIsResumed(t *testing.T) {
	dir := dataWith(t, "old")
	must(t, os.CopyFS(dir.Path(datadir.Unpacked), fstest.MapFS{datadir.ClusterKey: {Data: []byte("new")}}))
	if CheckFinished(dir) == nil {
		t.Error("the server may start with a part of the backup")
	}
	must(t, errors.Join(Resume(dir), CheckFinished(dir)))
	if got := contents(t, string(dir))[datadir.ClusterKey]; got != "new" {
		t.Errorf("the secret is %q", got)
	}
}

func TestNewServerDoesNotStartBesideABucketThatRejectsIt(t *testing.T) {
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) }))
	defer service.Close()
	to, err := offsite.ParseDestination("s3://id:wrong@games/a?region=eu&endpoint=" + service.URL)
	must(t, err)
	for _, isNew := range []bool{true, false} {
		if err := to.Check(t.Context(), datadir.Dir(t.TempDir()), isNew); (err != nil) != isNew {
			t.Errorf("new: %t, got %v", isNew, err)
		}
	}
}
