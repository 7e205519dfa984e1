//go:build e2e

package dev

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/limpet-games/limpet/internal/node/supervisor"
	"github.com/limpet-games/limpet/test/support/wait"
)

// TestWatchRunsWhatBuilds: hosts restart with each build, and not for one that fails.
func TestWatchRunsWhatBuilds(t *testing.T) {
	g, out := newGame(t), &text{}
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
	up := &supervisor.Child{Name: "host-1", Command: []string{"sleep", "600"}, Spawner: supervisor.NewSpawner(), Report: func(string) {}}
	c.hosts = []*child{{Child: up}, {Child: &supervisor.Child{Name: "host-2"}}}
	c.sources.find(t.Context())
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = up.Spawner.Run(ctx) })
	running.Go(func() { _ = up.Run(ctx) })
	running.Go(func() { c.watch(ctx) })
	defer func() { cancel(); running.Wait() }()
	said := func(what string) {
		t.Helper()
		wait.For(t, "the terminal says "+what, func() error {
			if s := out.String(); !strings.Contains(s, what) {
				return errors.New(s)
			}
			return nil
		})
	}
	g.write("main.go", "package main\n\nfunc main() { nonsense }\n")
	said("undefined: nonsense")
	said("the previous build keeps running")
	g.write("main.go", "package main\n\nimport \"os\"\n\nfunc main() { os.Stderr.WriteString(\"no method Tick\"); os.Exit(2) }\n")
	said("no method Tick")
	said("does not run (see above); the previous build keeps running")
	if restarts.Load() != 0 || sumFile(c.path("bin", "roomd")) != 0 {
		t.Error("hosts get a game that does not build, or not run")
	}
	g.write("main.go", "package main\n\nfunc main() {}\n")
	said("the new build plays")
	g.write("main.go", "package main\n\nfunc main() {}\n")
	said("the build is unchanged")
	if restarts.Load() != 1 {
		t.Errorf("%d restarts, want one", restarts.Load())
	}
}
