package atomicfile

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// wantOnly checks a file, and that its directory holds nothing else.
func wantOnly(t *testing.T, path, content string, mode fs.FileMode) {
	t.Helper()
	got, err := os.ReadFile(path)
	must(t, err)
	info, err := os.Lstat(path)
	must(t, err)
	all, err := os.ReadDir(filepath.Dir(path))
	must(t, err)
	if string(got) != content || info.Mode() != mode || len(all) != 1 {
		t.Errorf("got %q with mode %v among %v, want only %q with mode %v", got, info.Mode(), all, content, mode)
	}
}

func TestFailureLeavesTheOldFile(t *testing.T) {
	for _, shared := range []bool{false, true} {
		path := filepath.Join(t.TempDir(), "file")
		must(t, Copy(path, Options{Mode: 0o777, Shared: shared}, strings.NewReader("old")))
		broken := io.MultiReader(strings.NewReader("half"), iotest.ErrReader(io.ErrUnexpectedEOF))
		if err := Copy(path, Options{Shared: shared}, broken); !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("got %v, want the reader's error", err)
		}
		wantOnly(t, path, "old", 0o777)
	}
}

func TestLeftoverLinkIsNotFollowed(t *testing.T) {
	path, other := filepath.Join(t.TempDir(), "file"), filepath.Join(t.TempDir(), "other")
	must(t, os.WriteFile(other, []byte("other"), 0o600))
	must(t, os.Symlink(other, path+".new"))
	must(t, Copy(path, Options{}, strings.NewReader("new")))
	wantOnly(t, path, "new", 0o600)
	wantOnly(t, other, "other", 0o600)
}

func TestSharedWritersMayOverlap(t *testing.T) {
	path, shared := filepath.Join(t.TempDir(), "file"), Options{Shared: true}
	must(t, Replace(path, shared, func(f *os.File) error {
		must(t, Copy(path, shared, strings.NewReader("first")))
		_, err := f.WriteString("last")
		return err
	}))
	wantOnly(t, path, "last", 0o600)
}

func TestDirectoryIsSyncedAfterTheRename(t *testing.T) {
	path, errDisk := filepath.Join(t.TempDir(), "file"), errors.New("the disk has failed")
	t.Cleanup(func() { syncDir = SyncDir })
	syncDir = func(dir string) error {
		wantOnly(t, filepath.Join(dir, "file"), "new", 0o600)
		return errDisk
	}
	must(t, Copy(path, Options{NoSync: true}, strings.NewReader("old")))
	if err := Copy(path, Options{}, strings.NewReader("new")); !errors.Is(err, errDisk) {
		t.Errorf("got %v, want the error of the sync", err)
	}
}
