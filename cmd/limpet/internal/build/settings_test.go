package build

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

type tree = map[string]string

func write(t *testing.T, dir string, files tree) {
	t.Helper()
	for name, text := range files {
		file := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

func TestOutputNeverReplacesSources(t *testing.T) {
	t.Chdir(t.TempDir())
	write(t, ".", tree{"game/game.go": "package game", "main.go": "package main", "old": "\x7fELF"})
	for _, c := range []struct {
		Config
		name, platform, want string
	}{
		{Config{}, "old", "linux/amd64", "old"},
		{Config{}, "game", "linux/amd64", "game-server"},
		{Config{}, "game", "windows/amd64", "game.exe"},
		{Config{Image: true}, "game", "linux/amd64", "game.tar"},
		{Config{Output: "bin/"}, "game", "linux/amd64", "bin/game"},
		{Config{Output: "main.go"}, "game", "linux/amd64", ""},
	} {
		if got, err := c.output(c.name, c.platform); filepath.ToSlash(got) != c.want || (err == nil) != (c.want != "") {
			t.Errorf("%+v: %q, %v", c, got, err)
		}
	}
}

func TestFailedWriteLeavesTheOldFile(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, tree{"game": "old"})
	_, err := replace(filepath.Join(dir, "game"), 0o755, func(w io.Writer) error {
		_, err := io.WriteString(w, "half")
		return errors.Join(err, io.ErrShortWrite)
	})
	text, _ := os.ReadFile(filepath.Join(dir, "game"))
	if entries, _ := os.ReadDir(dir); !errors.Is(err, io.ErrShortWrite) || string(text) != "old" || len(entries) != 1 {
		t.Errorf("%v, %q, %v", err, text, entries)
	}
}

func TestBuildFlagsYieldToGOFLAGS(t *testing.T) {
	for _, c := range []struct {
		goflags string
		cgo     bool
		want    string
	}{
		{"", false, "-trimpath -ldflags=-s -w"},
		{"-trimpath=false '-ldflags=-X a=b'", false, ""},
		{"-trimpath", true, "-tags=netgo,osusergo -ldflags=-s -w -linkmode=external -extldflags=-static"},
	} {
		flags := slices.DeleteFunc(buildFlags(c.goflags, "linux/amd64", c.cgo), func(f string) bool { return strings.HasPrefix(f, "-gcflags") })
		if got := strings.Join(flags, " "); got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

func TestBuildRefusesTheDevelopmentTag(t *testing.T) {
	g := &game{tool: &tool{}}
	for _, goflags := range []string{"-tags=limpetdev", "-trimpath --tags=netgo,limpetdev"} {
		g.tool.GOFLAGS = goflags
		if _, err := g.compile(t.Context(), "linux/amd64", nil, "", t.Logf); err == nil || !strings.Contains(err.Error(), "remove the tag limpetdev") {
			t.Errorf("%s: %v", goflags, err)
		}
	}
}

func TestEmbeddedPageOpensAFileWithoutSearching(t *testing.T) {
	small, large := pageFS{}, pageFS{}
	small.add("tiles/1.png", []byte("one"))
	for i := range 10_000 {
		large.add(fmt.Sprintf("tiles/%d.png", i), nil)
	}
	if text, err := fs.ReadFile(small, "tiles/1.png"); err != nil || string(text) != "one" {
		t.Errorf("%q, %v", text, err)
	}
	// The least of many times does not depend on the machine's load. A search takes hundreds of times as long.
	least := func(files pageFS, name string) time.Duration {
		least := time.Hour
		for range 200 {
			began := time.Now()
			_, _ = files.Open(name)
			least = min(least, time.Since(began))
		}
		return least
	}
	for _, name := range []string{"tiles/1.png", "tiles/1.png.br", "tiles"} {
		if few, many := least(small, name), least(large, name); many > 10*few+time.Microsecond {
			t.Errorf("%s: %v among 10,000 files, and %v alone", name, many, few)
		}
	}
}
