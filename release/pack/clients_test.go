package pack

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/limpet-games/limpet/release/source"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func open(name string, data []byte) fs.FS {
	if strings.HasSuffix(name, ".zip") {
		return must(zip.NewReader(bytes.NewReader(data), int64(len(data))))
	}
	files, in := fstest.MapFS{}, tar.NewReader(must(gzip.NewReader(bytes.NewReader(data))))
	for h, err := in.Next(); err != io.EOF; h, err = in.Next() {
		if must(h, err).Typeflag == tar.TypeReg {
			files[h.Name] = &fstest.MapFile{Data: must(io.ReadAll(in))}
		}
	}
	return files
}

func TestClientsAreWholeAndReproducible(t *testing.T) {
	r := source.Release{Dir: "../..", Version: "1.2.3", Time: time.Unix(1e9, 0).UTC()}
	out, again := t.TempDir(), t.TempDir()
	for _, dir := range []string{out, again} {
		if err := Clients(r, dir, t.TempDir()); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct{ name, top, sources, entry string }{
		{"limpet-client-1.2.3.tgz", "package/", "web/client/", "package.json"},
		{"limpet-csharp-1.2.3.tgz", "package/", "engines/csharp/Limpet/", "LICENSE.meta"},
		{"limpet-godot-1.2.3.zip", "addons/limpet/", "engines/godot/addons/limpet/", "client.gd"},
	} {
		data := must(os.ReadFile(filepath.Join(out, c.name)))
		if !bytes.Equal(data, must(os.ReadFile(filepath.Join(again, c.name)))) {
			t.Errorf("%s differs between two builds", c.name)
		}
		files := open(c.name, data)
		if _, err := fs.Stat(files, c.top+c.entry); err != nil {
			t.Errorf("%s: %v", c.name, err)
		}
		for file := range strings.SplitSeq(must(source.Git(r.Dir, "ls-files", "LICENSE", c.sources, ":!*.go")), "\n") {
			got, err := fs.ReadFile(files, c.top+strings.TrimPrefix(file, c.sources))
			if !bytes.Equal(got, must(os.ReadFile(filepath.Join(r.Dir, file)))) {
				t.Errorf("%s lacks the content of %s: %v", c.name, file, err)
			}
		}
	}
}
