//go:build integration && e2e && linux

package serve

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/client"
)

func TestStartWithAnotherBuildIsADeploy(t *testing.T) {
	t.Parallel()
	m := newMachine(t, variant{Version: "v1"})
	server := m.serve("--hosts", "1")
	ann := m.join(client.NewGuest, 0)
	ann.play("v1", "")
	ann.save()
	server.stop()

	m.upload("mygame", variant{Version: "v2", Forgets: true})
	id := idOf(filepath.Join(m.home, "mygame"))
	server = m.serve("--hosts", "1", "--accept-build", "of-an-earlier-deploy")
	m.join(client.NewGuest, ann.count).play("v1", "")
	m.get("", "page v1")
	m.reports("not_deployed")
	m.run(3, "LIMPET_ACCEPT_BUILD="+id, "ps")
	server.stop()

	must(t, os.RemoveAll(m.data.Path(currentLink, binDir)))
	m.run(1, "the previous build is not here", "serve", "--listen", m.listen)
	m.serve("--hosts", "1", "--accept-build", id)
	m.hostsRun(1, "v2")
}

// The previous build has no place for what the current one has added.
func TestStartWithThePreviousBuild(t *testing.T) {
	t.Parallel()
	first := variant{Version: "v1", Forgets: true}
	m := newMachine(t, first)
	server := m.serve("--hosts", "1")
	restart := func(executable variant, want string, flags ...string) {
		t.Helper()
		server.stop()
		m.upload("mygame", executable)
		server = m.serve(append(flags, "--hosts", "1")...)
		m.get("", "page "+want)
	}
	m.upload("next", variant{Version: "v2"})
	m.run(0, "build v2 is running", "rollout", "--watch-for", "1ms", "next")
	ann := m.join(client.NewGuest, 0)
	ann.play("v2", "")
	ann.save()
	restart(first, "v2") // nobody has replaced the executable
	restart(variant{Version: "v2"}, "v2")
	m.upload("first", first)
	restart(first, "v2", "--accept-build", idOf(filepath.Join(m.home, "first"))) // somebody has put it back, with its old settings
	id := regexp.MustCompile(`--accept-build (\w+)`).FindStringSubmatch(server.log())[1]
	restart(first, "v1", "--accept-build", id)
	m.run(1, "nothing to undo", "rollout", "--undo")
	restart(variant{Version: "v2"}, "v1")
	server.logs("was rolled back")
}

func TestOnlyADeliberateReturnIsARollback(t *testing.T) {
	t.Parallel()
	m := newMachine(t, variant{Version: "v1"})
	server := m.serve("--hosts", "1")
	m.upload("next", variant{Version: "v2"})
	m.run(0, "build v2 is running", "rollout", "--watch-for", "1ms", "next")
	server.stop()
	m.serve("--hosts", "1").logs("build v1 is back")
	m.reports("not_deployed")
	m.run(0, "a restart of the server brings back", "rollout", "--watch-for", "1ms", "next")

	m.run(0, "build v1 is running", "rollout", "--watch-for", "1ms")
	m.run(1, "nothing to undo", "rollout", "--undo")
	byUnit := m.command("rollout", "--watch-for", "1ms", "next")
	byUnit.Path = m.data.Path(runDir, "host-1") // the server's copy of the current build
	if out, err := byUnit.CombinedOutput(); err == nil || !strings.Contains(string(out), "was rolled back") {
		t.Errorf("the unit's reload: %v: %s", err, out)
	}
	m.hostsRun(1, "v1")

	m.upload("next", variant{Version: "v3"})
	m.run(0, "would run v3", "rollout", "--dry-run", "next")
	m.hostsRun(1, "v1")
}
