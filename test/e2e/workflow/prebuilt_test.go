//go:build e2e && prebuilt

package workflow

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/limpet-games/limpet/internal/base/sys/process"
)

// TestPrebuiltGame is for Wine, which has no go command. test/wine builds the programs into the directory PROGRAMS.
func TestPrebuiltGame(t *testing.T) {
	prebuilt := func(name string) string { return filepath.Join(os.Getenv("PROGRAMS"), process.Exe(name)) }
	g := newGame(t)
	g.program = prebuilt("limpet")
	t.Setenv("PATH", "")
	g.fails("was created, but its Go modules could not be downloaded", "new", g.dir, "--checkout", checkout)
	g.roomd, g.bots = "rooms", prebuilt("bots") // without .exe
	g.release = func(build string) {
		raw, err := os.ReadFile(prebuilt(build))
		if err != nil {
			g.t.Fatal(err)
		}
		g.replace(process.Exe(g.roomd), raw)
	}
	g.release("realtime")

	g.step("the starter plays", g.playStarter)
	g.step("a new program reaches running rooms", g.reload)
	g.step("a build that exits is not played", g.reloadExiting)
	g.step("a file that is no program is not played", func() {
		g.replace(process.Exe(g.roomd), []byte("text"))
		g.says("the previous build keeps running")
		g.bothPlay()
	})
	g.step("a killed host's room continues", g.killHost)
	g.step("operators' commands work or are refused", g.operate)
	g.step("children die with limpet dev", g.killDev)
	g.step("a stop is graceful", func() {
		g.release("first")
		g.stopDev()
	})
}
