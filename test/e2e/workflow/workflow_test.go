//go:build e2e

// Package workflow follows a game developer through the limpet command. Unlike the other end-to-end tests, it needs only
// Go and runs on every system.
package workflow

import (
	"debug/elf"
	_ "embed"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/test/support/wait"
)

//go:embed testdata/game/main.go
var mainFile string

func TestFromNewToBuild(t *testing.T) {
	g := newGame(t)
	build := exec.Command("go", "build", "-o", g.program, "./cmd/limpet")
	build.Dir = checkout
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	g.succeeds("new", g.dir, "--checkout", checkout)
	g.roomd, g.bots = ".", "./bots"
	g.release = func(build string) { g.save(`"first"`, `"`+build+`"`) }

	g.step("the starter plays", g.playStarter)
	g.step("a saved change reaches running rooms", g.reload)
	g.step("a bad build is not played", func() {
		g.save("var build", "variable build")
		g.says("does not build (see above); the previous build keeps running")
		g.save(`"unsaved"`, `"no spaces"`)
		g.says("does not run (see above); the previous build keeps running")
		g.bothPlay()
	})
	if !inPlace { // where the old process is gone by the time the new one fails
		g.step("a build that exits is not played", g.reloadExiting)
	}
	g.step("a room that the new build cannot load waits for a fix", func() {
		g.save(`"first"`, `"incompatible"`, "count = int", "count = string", "+= 1", `+= "1"`)
		g.says("room saved/one does not load", "the new build plays")
		g.unsaved.expect(g.t, "incompatible")
		g.play("fixed")
		g.bothPlay()
	})
	g.step("a killed host's room continues", g.killHost)
	g.step("operators' commands work or are refused", g.operate)
	g.step("children die with limpet dev", g.killDev)
	g.step("a stop is graceful", g.stopDev)
	g.step("the game builds for a server", func() {
		g.succeeds("build")
		program, err := elf.Open(filepath.Join(g.dir, filepath.Base(g.dir)))
		if err != nil {
			g.t.Fatal(err)
		}
		_ = program.Close()
	})
}

// save replaces the game's main.go with mainFile, after the given replacements and with Windows' line endings.
func (g *game) save(oldNew ...string) {
	g.replace("main.go", []byte(strings.NewReplacer(append(oldNew, "\n", "\r\n")...).Replace(mainFile)))
}

// replace writes a file such that the watcher never sees half of it.
func (g *game) replace(name string, content []byte) {
	draft := filepath.Join(g.dir, "draft")
	if err := os.WriteFile(draft, content, 0o700); err != nil {
		g.t.Fatal(err)
	}
	wait.For(g.t, name+" is replaced", func() error { return os.Rename(draft, filepath.Join(g.dir, name)) })
}
