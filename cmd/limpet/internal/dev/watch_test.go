package dev

import (
	"context"
	"errors"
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

// TestWatchRunsWhatBuilds: hosts restart with each build, and not for one that fails.
func TestWatchRunsWhatBuilds(t *testing.T) {
	g, out := newGame(t), &text{}
	self, err := os.FindProcess(os.Getpid())
	if err != nil {
		t.Fatal(err)
	}
	var restarts atomic.Int32
	c := &Cluster{out: NewTerminal(out), sources: sources{roomd: g.dir}, cfg: Config{Watch: true, Roomd: g.dir, Data: t.TempDir(),
		Restart: func(_ context.Context, host string) error {
			if host != "host-1" {
				t.Errorf("%s restarts, which is down", host)
			}
			restarts.Add(1)
			return nil
		}}}
	c.advice = &advice{news: &c.news}
	c.hosts = []*child{{name: "host-1", process: self}, {name: "host-2"}}
	c.sources.find(t.Context())
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() { defer close(ended); c.watch(ctx) }()
	defer func() { cancel(); <-ended }()
	said := func(what string) {
		t.Helper()
		eventually(t, "the terminal says "+what, func() error {
			if s := out.String(); !strings.Contains(s, what) {
				return errors.New(s)
			}
			return nil
		})
	}
	g.write("main.go", "package main\n\nfunc main() { nonsense }\n")
	said("undefined: nonsense")
	said("what ran before plays on")
	g.write("main.go", "package main\n\nimport \"os\"\n\nfunc main() { os.Stderr.WriteString(\"no method Tick\"); os.Exit(2) }\n")
	said("no method Tick")
	said("does not run (see above); what ran before plays on")
	if restarts.Load() != 0 || sumFile(c.path("bin", "roomd")) != 0 {
		t.Error("hosts get a game that does not build, or not run")
	}
	g.write("main.go", "package main\n\nfunc main() {}\n")
	said("the new build plays")
	g.write("main.go", "package main\n\nfunc main() {} // as before\n")
	said("the program is the same")
	if restarts.Load() != 1 {
		t.Errorf("%d restarts, want one", restarts.Load())
	}
}
