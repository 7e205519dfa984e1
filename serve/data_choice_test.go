//go:build integration && linux

package serve

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/limpet-games/limpet/internal/node/datadir"
)

func TestServeKeepsToTheRealGame(t *testing.T) {
	t.Parallel()
	m := newMachine(t, variant{Version: "v1"})
	link, game := string(m.data)+".link", filepath.Join(m.home, "real")
	linksTo := func(after, want string) {
		t.Helper()
		if got, err := os.Readlink(link); got != want {
			t.Errorf("after %s, the link leads to %q: %v", after, got, err)
		}
	}
	m.data = datadir.Dir(game)
	server := m.serve("--hosts", "1", "--data", game)
	p := m.join("new", 0)
	p.play("v1", "")
	p.save()
	m.run(0, "backed up", "backup", "carried")
	p.Close()
	server.stop()

	for range 2 { // a service manager tries again
		m.run(1, "set --data "+game, "serve", "--listen", m.listen)
		m.run(1, "set --data "+game, "serve", "--listen", m.listen, "--data", "raal")
	}
	m.serve("--hosts", "1", "--trial").stop()
	linksTo("a trial", game)
	m.run(1, "set --data "+game, "serve", "--listen", m.listen)

	m.run(0, "", "restore", "carried", "--data", "copy")
	for range 2 {
		server = m.serve("--hosts", "1", "--data", "copy")
		server.logs("still mean the game in " + game)
		server.stop()
		linksTo("a restored copy", game)
	}
	must(t, os.Rename(game, game+".old"))
	m.serve("--hosts", "1", "--data", "copy").stop()
	linksTo("the original has gone", filepath.Join(m.home, "copy"))

	must(t, os.Mkdir(filepath.Join(m.home, "second"), 0o700))
	m.serve("--hosts", "1", "--data", "second").stop()
}
