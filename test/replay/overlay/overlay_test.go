//go:build replay

// These tests have the tag because they need a version of Go that the overlay knows.

package main

import (
	"log"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
)

func installed(t *testing.T) toolchain {
	tc, err := findToolchain()
	if err != nil {
		t.Fatal(err)
	}
	return tc
}

func goCommand(t *testing.T, tc toolchain, verb string, args ...string) (string, error) {
	cmd, err := tc.command(verb, "", args)
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func TestEveryEditMustApplyExactly(t *testing.T) {
	tc, src := installed(t), fstest.MapFS{}
	for _, e := range edits {
		data, err := os.ReadFile(filepath.Join(tc.GOROOT, "src", e.file))
		if err != nil {
			t.Fatal(err)
		}
		src[e.file] = &fstest.MapFile{Data: data}
	}
	if _, err := overlayFiles(tc.GOVERSION, src); err != nil {
		t.Fatal(err)
	}
	for _, e := range edits {
		original := string(src[e.file].Data)
		for _, changed := range []string{original + e.text, strings.Replace(original, e.text, "", 1)} {
			src[e.file].Data = []byte(changed)
			if _, err := overlayFiles(tc.GOVERSION, src); err == nil {
				t.Errorf("%s was accepted with another number of %q", e.file, e.text)
			}
		}
		src[e.file].Data = []byte(original)
	}
}

func TestUnknownGoBuildsWithoutReplay(t *testing.T) {
	var logged strings.Builder
	log.SetOutput(&logged)
	defer log.SetOutput(os.Stderr)
	tc := installed(t)
	tc.GOVERSION = "go1.270.1"
	out, err := goCommand(t, tc, "list", "-export", "-f={{.GoFiles}}", "..")
	if err != nil || !strings.Contains(out, "off.go") || !strings.Contains(logged.String(), "without replay on go1.270.1") {
		t.Errorf("%v: %s%s", err, &logged, out)
	}
}

func TestToolchainInTheModuleCache(t *testing.T) {
	tc, cache := installed(t), t.TempDir()
	root := filepath.Join(cache, "toolchain")
	if err := os.Symlink(tc.GOROOT, root); err != nil {
		t.Fatal(err)
	}
	t.Setenv("GOMODCACHE", cache)
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	tc.GOROOT, tc.GOMODCACHE = root, cache
	t.Chdir(t.TempDir()) // outside the module, whose dependencies are not in that cache
	if out, err := goCommand(t, tc, "list", "-f={{.GoFiles}}", "runtime"); err != nil || !strings.Contains(out, "replay.go") {
		t.Errorf("%v: %s", err, out)
	}
}

func TestNoProgramRunsWithTheOverlay(t *testing.T) {
	for imported, want := range map[string]string{
		"testing": "replayOverlayIsOnlyForTests not defined",
		"github.com/limpet-games/limpet/test/replay": "the replay overlay is only for tests",
	} {
		file := filepath.Join(t.TempDir(), "main.go")
		if err := os.WriteFile(file, []byte(`package main; import _ "`+imported+`"; func main() {}`), 0o600); err != nil {
			t.Fatal(err)
		}
		if out, err := goCommand(t, installed(t), "run", file); err == nil || !strings.Contains(out, want) {
			t.Errorf("a program that imports %s: %v: %s", imported, err, out)
		}
	}
}
