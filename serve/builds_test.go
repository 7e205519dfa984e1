//go:build linux

package serve

import (
	"bytes"
	"hash"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/limpet-games/limpet/internal/node/datadir"
)

func TestUnusableExecutablesAreRejected(t *testing.T) {
	file, err := os.Open(self)
	must(t, err)
	defer func() { must(t, file.Close()) }()
	start := make([]byte, 1<<20)
	_, err = io.ReadFull(file, start)
	must(t, err)
	for _, c := range []struct {
		executable io.Reader
		says       string
	}{
		{strings.NewReader(""), "incomplete"},
		{bytes.NewReader(start[:30]), "incomplete"},
		{bytes.NewReader(start), "incomplete"},
		{&exactly{bytes.NewReader(start), 2 << 20}, "unexpected EOF"},
		{strings.NewReader("MZ for Windows"), "not a Linux executable"},
		// An ELF header has the processor at offset 18.
		{io.MultiReader(bytes.NewReader(slices.Concat(start[:18], []byte{2, 0}, start[20:])), file), "another processor (sparc)"},
	} {
		bs := builds{dir: datadir.Dir(t.TempDir()), name: "game"}
		if _, err := bs.add(t.Context(), c.executable); err == nil || !strings.Contains(err.Error(), c.says) {
			t.Errorf("got %v, want %q", err, c.says)
		}
		if left := contents(t, string(bs.dir)); len(left) > 0 {
			t.Errorf("%s: %d files remain", c.says, len(left))
		}
	}
}

// countHashes returns the number of executables that f hashes, as a new process.
func countHashes(t *testing.T, f func()) (n int) {
	t.Helper()
	wasHash, wasID := newBuildHash, selfID
	defer func() { newBuildHash, selfID = wasHash, wasID }()
	newBuildHash = func() hash.Hash { n++; return wasHash() }
	selfID = sync.OnceValue(func() string { return idOf(self) })
	f()
	return n
}

func TestStartHashesItsExecutableOnce(t *testing.T) {
	bs := builds{dir: datadir.Dir(t.TempDir()), name: "game"}
	st := starter{settings: &settings{}, builds: bs}
	if n := countHashes(t, func() {
		must(t, st.avoidRejected(t.Context()))
		if _, found := bs.stored(); found {
			t.Error("an empty directory has a copy")
		}
	}); n != 0 {
		t.Errorf("a first start hashes %d times before it copies the executable, want 0", n)
	}

	executable, err := os.ReadFile(self)
	must(t, err)
	id := idOf(self)
	program := bs.dir.Path(buildsDir, id, binDir, bs.name)
	must(t, os.MkdirAll(filepath.Dir(program), 0o700))
	must(t, os.MkdirAll(bs.dir.Path(datadir.Secrets), 0o700))
	must(t, os.WriteFile(program, executable, 0o600))
	must(t, os.WriteFile(bs.dir.Path(buildsDir, id, manifestFile), []byte("{}"), 0o600))
	must(t, bs.reject("another"))
	if n := countHashes(t, func() {
		must(t, st.avoidRejected(t.Context()))
		own, found := bs.stored()
		if !found || own.id != id {
			t.Fatalf("found the copy %q, want %q", own.id, id)
		}
		if why := st.whyReplaced(own); why != "" {
			t.Error(why)
		}
		(&server{builds: bs, current: own, state: datadir.State{Program: self}}).recordBuilds(true)
	}); n != 1 {
		t.Errorf("a restart hashes %d times, want 1", n)
	}
	if got := bs.linked(installedLink); got != id {
		t.Errorf("recorded the build %q as installed, want %q", got, id)
	}

	executable[len(executable)-1]++
	must(t, os.WriteFile(program, executable, 0o600))
	if _, found := bs.stored(); found {
		t.Error("a damaged copy counts as intact")
	}
}
