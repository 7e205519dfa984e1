package dev

import (
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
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

func (g game) link(name, target string) {
	g.t.Helper()
	if err := os.Symlink(target, filepath.Join(g.dir, name)); err != nil {
		g.t.Fatal(err)
	}
}

const module = "module example.com/game\n\ngo 1.27\n"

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
	s := sources{places: []place{{path: g.dir, kind: moduleTree}}}
	for i := range 300 {
		s.seen = s.sum()
		var saved atomic.Bool
		var finding sync.WaitGroup
		began := make(chan struct{})
		finding.Go(func() {
			for close(began); !saved.Load(); {
				s.lookAt(s.places)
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

func TestAllThatTheBuildReadsIsWatched(t *testing.T) {
	g := game{t, filepath.Join(t.TempDir(), "[my] games")}
	g.write("go.work", "go 1.27\n\nuse ./link\n")
	g.write("game/go.mod", module+"\nrequire example.com/lib v0.0.0\n\nreplace example.com/lib => ../lib\n")
	g.write("game/main.go", `package main

import (
	"embed"

	_ "example.com/game/_hidden"
	_ "example.com/game/linked"
	_ "example.com/lib"
	_ "example.com/lib/later"
)

//go:embed levels *.json missing.txt
var files embed.FS
`)
	for file, name := range map[string]string{"game/_hidden/a.go": "hidden", "elsewhere/linked/a.go": "linked", "elsewhere/b.go": "main", "lib/a.go": "lib"} {
		g.write(file, "package "+name+"\n")
	}
	g.write("lib/go.mod", "module example.com/lib\n\ngo 1.27\n")
	g.write("game/levels/1.txt", "")
	g.link("link", "game")
	g.link("game/linked", "../elsewhere/linked")
	g.link("game/b.go", "../elsewhere/b.go")
	t.Chdir(filepath.Join(g.dir, "link"))
	s := sources{roomd: "."}
	s.find(t.Context())
	for file, read := range map[string]bool{
		"game/main.go": true, "game/_hidden/a.go": true, "elsewhere/linked/new.go": true, "elsewhere/b.go": true, "game/fast_amd64.s": true,
		"game/levels/more/2.txt": true, "game/new.json": true, "game/missing.txt": true, "game/default.pgo": true, "go.work": true,
		"lib/new.go": true, "lib/go.mod": true, "lib/later/a.go": true,
		"game/levels/.1.txt.swp": false, "game/notes.txt": false, "lib/unused/a.go": false, "elsewhere/c.go": false,
	} {
		before := s.sum()
		if g.write(file, "changed"); (s.sum() != before) != read {
			t.Errorf("%s is watched: %t", file, !read)
		}
	}
}

func TestModuleThatIsBrokenFromTheStartIsWatched(t *testing.T) {
	g := newGame(t)
	g.write("go.mod", "nonsense")
	s := sources{roomd: g.dir}
	s.find(t.Context())
	if g.write("go.mod", module); s.sum() == s.seen {
		t.Error("its repair goes unnoticed")
	}
}

func TestReplacedFileOfTheSameSizeAndTimeIsNoticed(t *testing.T) {
	g := game{t, t.TempDir()}
	for _, version := range []string{"1", "2"} {
		g.write(version+"/a.go", version)
		if err := os.Chtimes(filepath.Join(g.dir, version, "a.go"), time.Unix(1, 0), time.Unix(1, 0)); err != nil {
			t.Fatal(err)
		}
	}
	lib := place{path: filepath.Join(g.dir, "lib"), kind: folder}
	g.link("lib", "1")
	before := sumOf(lib)
	if err := os.Remove(lib.path); err != nil {
		t.Fatal(err)
	}
	if g.link("lib", "2"); sumOf(lib) == before {
		t.Error("a link to other files goes unnoticed")
	}
}
