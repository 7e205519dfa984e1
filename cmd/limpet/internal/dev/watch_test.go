package dev

import (
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

// game is a module in a folder of its own.
type game struct {
	t   *testing.T
	dir string
}

func (g game) write(name, text string) {
	g.t.Helper()
	path := filepath.Join(g.dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		g.t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		g.t.Fatal(err)
	}
}

const module = "module example.com/game\n\ngo 1.26\n"

func newGame(t *testing.T) game {
	g := game{t, t.TempDir()}
	g.write("go.mod", module)
	g.write("main.go", "package main\n\nimport _ \"embed\"\n\n//go:embed level.txt\nvar level string\n\nfunc main() {}\n")
	g.write("level.txt", "one")
	return g
}

func TestSourcesAreWhatTheGameIsMadeOf(t *testing.T) {
	g := newGame(t)
	s := sources{roomd: g.dir}
	s.find(t.Context())
	for _, c := range []struct {
		file   string
		source bool
	}{
		{"main.go", true}, {"level.txt", true}, {"items/items.go", true}, {"go.mod", true},
		{".#main.go", false}, {"main.go~", false}, {".main.go.swp", false}, {"main_test.go", false}, {"score.txt", false},
		{"web/node_modules/x/x.go", false}, {".git/x.go", false},
	} {
		before := s.sum()
		g.write(c.file, "other "+c.file)
		if changed := s.sum() != before; changed != c.source {
			t.Errorf("%s is written: changed is %t", c.file, changed)
		}
	}
	s.find(t.Context()) // the go command can't read the module any more
	g.write("go.mod", module)
	g.write("main.go", "package main\n\nimport _ \"embed\"\n\n//go:embed score.txt\nvar score string\n\nfunc main() {}\n")
	s.seen = s.sum()
	if s.find(t.Context()); s.sum() != s.seen {
		t.Error("another file to look at is taken for a change")
	}
	if g.write("score.txt", "12"); s.sum() == s.seen {
		t.Error("a file that the game embeds since its last build is not looked at")
	}
}

// A file may be saved at any moment while the files to look at are found anew, as they are after each build.
func TestSaveIsNotMissedWhileSourcesAreFound(t *testing.T) {
	g := newGame(t)
	s := sources{paths: []string{g.dir}}
	for i := range 300 {
		s.seen = s.sum()
		var saved atomic.Bool
		var finding sync.WaitGroup
		began := make(chan struct{})
		finding.Go(func() {
			for close(began); !saved.Load(); {
				s.lookAt([]string{g.dir})
			}
		})
		<-began
		g.write("main.go", strings.Repeat(" ", 1000+i))
		saved.Store(true)
		if finding.Wait(); s.sum() == s.seen {
			t.Fatalf("save %d counts as built", i)
		}
	}
}
