//go:build integration && e2e && linux

package serve

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/test/support/wait"
)

func TestBadBuildsLeaveTheOldOnePlaying(t *testing.T) {
	t.Parallel()
	m := newMachine(t, variant{Version: "v1"})
	server := m.serve()
	ann := m.join(client.NewGuest, 0)
	ann.play("v1", "")
	ann.save()
	for _, v := range []struct {
		says string
		variant
	}{
		{`is the game "other"`, variant{Version: "other", Name: "other"}},
		{"cannot load count/one", variant{Version: "load", Fault: "load"}},
		{`"State" has data in 1 room, count/one`, variant{Version: "forgets", Forgets: true}},
		{"build exit crashed", variant{Version: "exit", Fault: "exit"}},
		{"rollback would be impossib", variant{Version: "jump", StateVersion: 3}},
		{`of kind count did not load or start: "panic in serve.(*counter).Start`, variant{Version: "start", Fault: "start"}},
	} {
		m.upload("next", v.variant)
		if out := m.run(1, v.says, "rollout", "--watch-for", "1s", "next"); !strings.Contains(out, "build v1 keeps running") {
			t.Errorf("rollout of %s:\n%s", v.Version, out)
		}
		m.hostsRun(2, "v1")
		ann.play("v1", "")
		m.get("", "page v1")
		m.get(asset(v.Version), "")
	}
	if kept, err := os.ReadDir(m.data.Path(buildsDir)); err != nil || len(kept) != 1 {
		t.Errorf("builds: %v, %v; want one", kept, err)
	}

	// SIGHUP arrives while the file is being copied, and again afterwards.
	m.upload("mygame", variant{Version: "v2"})
	must(t, os.Truncate(filepath.Join(m.home, "mygame"), 5<<20))
	must(t, server.Process.Signal(syscall.SIGHUP))
	server.logs("the executable is incomplete")
	m.upload("mygame", variant{Version: "v2"})
	must(t, server.Process.Signal(syscall.SIGHUP))
	server.logs("build v2 is running")
	ann.play("v2", "")
	m.run(0, "build v2 is already running", "rollout")
	m.run(0, "build v1 is running", "rollout", "--undo", "--watch-for", "1ms")
	ann.play("v1", "")
	m.get("", "page v1")
	m.run(1, "nothing to undo", "rollout", "--undo")
	m.run(0, "this would replace build v1 with build v2", "install", "--dry-run", "--data", string(m.data))
	if out := m.run(0, "LIMPET_DATA", "install", "--dry-run", "--force", "--data", string(m.data)); strings.Contains(out, "FORCE") {
		t.Errorf("the service's reloads would be forced:\n%s", out)
	}

	// Hosts that have restarted in place still die with the supervisor.
	children := childrenOf(t, server.Process.Pid)
	must(t, server.Process.Kill())
	wait.Receive(t, "the supervisor exits", server.exited)
	for _, pid := range children {
		wait.Until(t, "process "+pid+" ends", func() bool {
			stat, err := os.ReadFile("/proc/" + pid + "/stat")
			threads, _ := os.ReadDir("/proc/" + pid + "/task") // the last one closes its sockets
			return err != nil || bytes.Contains(stat, []byte(") Z ")) && len(threads) <= 1
		})
	}
	if len(children) != 3 {
		t.Errorf("the children were %v, want three", children)
	}

	// As after a restore on a new machine, there are rooms but no build.
	must(t, os.Remove(m.data.Path(currentLink)))
	m.upload("mygame", variant{Version: "load", Fault: "load"})
	m.run(0, "build load cannot load count/one", "install", "--dry-run", "--data", string(m.data))
	m.upload("mygame", variant{Version: "v2"})
	m.run(0, "build v2 was rolled back", "install", "--dry-run", "--data", string(m.data))
	m.run(1, "build v2 was rolled back", "serve", "--listen", m.listen)
	m.upload("mygame", variant{Version: "v3"})
	m.run(0, "0 would stop loading", "install", "--dry-run", "--data", string(m.data))
	m.serve()
}

// The server refuses other rollouts during a canary, and does not wait for it when it is asked to stop.
func TestStopDuringACanary(t *testing.T) {
	t.Parallel()
	m := newMachine(t, variant{Version: "v1"})
	server := m.serve("--hosts", "1")
	m.join(client.NewGuest, 0).play("v1", "")
	m.upload("mygame", variant{Version: "v2"})
	reload := m.start("rollout", "--watch-for", "1ms", "--canary", "1h")
	server.logs("host-1 is the canary")
	m.run(1, "another rollout is running", "rollout")
	m.run(1, "another rollout is running", "rollout", "--undo")
	server.stop()
	if wait.Receive(t, "the reload ends", reload.exited); !strings.Contains(reload.log(), "the server is stopping") {
		t.Errorf("the reload says:\n%s", reload.log())
	}
}

func TestCrashAfterAHostsOwnStep(t *testing.T) {
	t.Parallel()
	m := newMachine(t, variant{Version: "v1"})
	server := m.serve()
	ann := m.join(client.NewGuest, 0)
	ann.play("v1", "")
	ann.save()
	m.upload("next", variant{Version: "v2"})
	reload := m.start("rollout", "--watch-for", "1ms", "--canary", "15s", "next")
	server.logs("monitoring the cluster's health")
	first := regexp.MustCompile(`(host-\d) is the canary`).FindStringSubmatch(server.log())[1]
	server.signal(first, syscall.SIGKILL)
	if wait.Receive(t, "the reload ends", reload.exited); !strings.Contains(reload.log(), "halted at "+first+": build v2 crashed") {
		t.Errorf("the reload says:\n%s", reload.log())
	}
	m.hostsRun(2, "v1")
	ann.play("v1", "")
}

func TestUndoOutlastsACrashAndARestart(t *testing.T) {
	t.Parallel()
	m := newMachine(t, variant{Version: "v1"})
	server := m.serve("--hosts", "2")
	m.upload("mygame", variant{Version: "v2", Commit: "a prize"})
	m.run(0, "build v2: a prize", "rollout", "--watch-for", "1ms")
	m.run(0, "deploy v2 (a prize), after v1", "data", "changes")
	if out, _ := m.command("ps").Output(); !bytes.Contains(out, []byte("a prize")) {
		t.Errorf("ps does not name the commit:\n%s", out)
	}
	undo := m.start("rollout", "--undo")
	server.logs("host-1 restarted, build v1")
	server.signal("host-2", syscall.SIGKILL)
	if wait.Receive(t, "the undo ends", undo.exited); !undo.ProcessState.Success() {
		t.Errorf("the undo says:\n%s", undo.log())
	}
	m.hostsRun(2, "v1")
	server.stop()
	m.serve("--hosts", "1").logs("was rolled back")
	m.hostsRun(1, "v1")
}

// A reload must work when it is needed most: while the current build keeps crashing.
func TestReloadReplacesHostsThatAreDown(t *testing.T) {
	t.Parallel()
	m := newMachine(t, variant{Version: "v1", Fault: "later"})
	server := m.serve()
	ann := m.join(client.NewGuest, 0)
	ann.play("v1", "")
	ann.save()
	m.write("broken", nil)
	server.signalHosts(syscall.SIGKILL)
	wait.Until(t, "the hosts keep crashing", func() bool { return strings.Count(server.log(), "crashed (exit status 2)") >= 2 })
	m.upload("mygame", variant{Version: "v2"})
	m.run(0, "host-2 is down", "rollout", "--watch-for", "1ms")
	ann.play("v2", "")
}

func TestHungHostIsRestarted(t *testing.T) {
	t.Parallel()
	m := newMachine(t, variant{Version: "v1"})
	m.env = append(m.env, "PROBE_PERIOD=1s")
	server := m.serve("--hosts", "1")
	ann := m.join(client.NewGuest, 0)
	ann.play("v1", "")
	ann.save()
	server.signalHosts(syscall.SIGSTOP)
	server.logs("does not respond; killing it")
	m.join(client.NewGuest, ann.count).play("v1", "")
}

func (p *process) signalHosts(signal syscall.Signal) { p.signal("host-", signal) }

// signal signals the children whose names have a prefix.
func (p *process) signal(prefix string, signal syscall.Signal) {
	for _, pid := range p.children(prefix) {
		n, err := strconv.Atoi(pid)
		must(p.t, errors.Join(err, syscall.Kill(n, signal)))
	}
}

func TestStateVersions(t *testing.T) {
	t.Parallel()
	m := newMachine(t, variant{Version: "v1", StateVersion: 1})
	server := m.serve("--confirm-after", "0", "--hosts", "1")
	ann := m.join(client.NewGuest, 0)
	ann.play("v1", "")
	m.upload("v2", variant{Version: "v2", StateVersion: 2})
	m.run(0, "a restart of the server brings back", "rollout", "--watch-for", "1ms", "v2")
	ann.play("v2", "")
	ann.save()
	m.run(0, "build v1 is running", "rollout", "--watch-for", "1ms")
	ann.play("v1", "")
	server.stop() // without waiting for a checkpoint

	server = m.serve("--confirm-after", "1s", "--hosts", "1")
	ann = m.join(client.NewGuest, ann.count)
	m.run(0, "build v2 is running", "rollout", "--watch-for", "1ms", "v2")
	server.logs("confirmed the new state versions")
	ann.play("v2", "")
	ann.save()
	m.run(1, "build v2 keeps running", "rollout")

	// There is no way back from a one-way build, even if it fails. The fix goes on top of it.
	m.upload("v3", variant{Version: "v3", StateVersion: 3, OneWay: true, Fault: "exit"})
	m.run(1, "keeps build v3", "rollout", "v3")
	m.upload("v4", variant{Version: "v4", StateVersion: 3, OneWay: true})
	m.run(0, "build v4 is running", "rollout", "--watch-for", "1ms", "v4")
	ann.play("v4", "")
}

func TestReloadOfAnIsolatedKind(t *testing.T) {
	t.Parallel()
	m := newMachine(t, variant{Version: "v1"})
	m.write("keys", []byte(strings.Repeat("5e", 32)))
	m.serve("--hosts", "1", "--data", "elsewhere", "--", "--isolate", "count", "--checkpoint-keys-file", "keys", "--checkpoint-encrypt")
	ann := m.join(client.NewGuest, 0)
	ann.play("v1", "")
	ann.save()
	m.upload("mygame", variant{Version: "v2"})
	m.run(0, "rehearsed 1 stored rooms: 0", "rollout", "--watch-for", "1ms")
	ann.play("v2", "")
}

// TestNodesOfACluster runs the executable as gatewayd and roomd, and upgrades both in place.
func TestNodesOfACluster(t *testing.T) {
	t.Parallel()
	m := newMachine(t, variant{Version: "v1"})
	m.write("key", []byte(strings.Repeat("5e", 32)))
	gossip, ops := freeAddr(t), freeAddr(t)
	m.env = append(m.env, "LIMPET_CLUSTER_KEY_FILE=key", "LIMPET_DRAIN_SPREAD=0s", "LIMPET_DRAIN_DEADLINE=0s")
	m.start("roomd", "--name", "host", "--data", "store", "--gossip", gossip, "--link", freeAddr(t), "--ops", freeAddr(t),
		"--isolate", "count")
	gateway := m.start("gatewayd", "--name", "gateway", "--guests", "--listen", m.listen, "--gossip", freeAddr(t), "--ops", ops,
		"--join", gossip)
	gateway.logs(`"message":"ready"`)
	ann := m.join(client.NewGuest, 0)
	ann.play("v1", "")
	m.get("", "page v1")
	m.upload("next", variant{Version: "v2"})
	must(t, os.Rename(filepath.Join(m.home, "next"), filepath.Join(m.home, "mygame")))
	first := m.start("rollout", "--ops", ops, "--watch-for", "0s", "--canary", "1h")
	first.logs("host is the canary")
	m.run(1, "another rollout is running", "rollout", "--ops", ops)
	must(t, first.Process.Signal(syscall.SIGTERM))
	wait.Receive(t, "the rollout ends", first.exited)
	m.run(3, "A rollout was interrupted", "ps", "--ops", ops)
	m.run(0, "rolled out: host, gateway", "rollout", "--ops", ops, "--watch-for", "0s")
	ann.dials.Add(-1) // the gateway's restart costs one connection
	ann.play("v2", "")
	m.get("", "page v2")

	must(t, os.Symlink("mygame", filepath.Join(m.home, "gatewayd")))
	if out, err := exec.Command(filepath.Join(m.home, "gatewayd"), "describe").CombinedOutput(); err != nil || !bytes.Contains(out, []byte("players")) {
		t.Errorf("a link named gatewayd is no gateway: %v: %s", err, out)
	}
}

func TestUnreachedRedisIsForgotten(t *testing.T) {
	t.Parallel()
	m := newMachine(t, variant{Version: "v1"})
	mistyped := m.start("serve", "--listen", m.listen, "--ops", freeAddr(t), "--hosts", "1", "--redis", "redis://"+freeAddr(t))
	mistyped.logs(`"message":"starting"`)
	mistyped.stop()
	m.serve("--hosts", "1")
}

func TestNoGuestsNeedsNoKeys(t *testing.T) {
	t.Parallel()
	m := newMachine(t, variant{Version: "v1"})
	m.serve("--hosts", "1", "--no-guests")
	if c, err := client.Dial(wait.Context(t), client.Config{URLs: []string{"ws://" + m.listen}, Guest: client.NewGuest}); err == nil {
		c.Close()
		t.Error("a guest was admitted")
	}
}

func TestALoginKeepsGuestsOut(t *testing.T) {
	t.Parallel()
	key := filepath.Join(t.TempDir(), "login.key")
	must(t, os.WriteFile(key, []byte(strings.Repeat("k", 32)), 0o600))
	for name, c := range map[string]struct {
		game   variant
		args   []string
		admits bool
	}{
		"by default":          {},
		"--guests":            {args: []string{"--guests"}, admits: true},
		"accounts":            {game: variant{Accounts: true}, admits: true},
		"accounts turned off": {game: variant{Accounts: true}, args: []string{"--no-guests"}},
	} {
		t.Run(name, func(t *testing.T) {
			c.game.Version = "v1"
			m := newMachine(t, c.game)
			m.serve(append(c.args, "--hosts", "1", "--auth-keys", "HS256:"+key)...)
			visitor, err := client.Dial(wait.Context(t), client.Config{URLs: []string{"ws://" + m.listen}, Guest: client.NewGuest})
			if err == nil {
				visitor.Close()
			}
			if c.admits != (err == nil) {
				t.Errorf("a guest gets %v; want her admitted: %v", err, c.admits)
			}
		})
	}
}

func TestServeSaysWhatIsWrong(t *testing.T) {
	t.Parallel()
	m := newMachine(t, variant{Version: "v1"})
	listen := []string{"serve", "--listen", m.listen, "--ops", freeAddr(t)}
	m.run(2, "it needs --domain", "serve", "--listen", "192.0.2.1:8080")
	m.run(2, "--ops cannot follow --", "serve", "--", "--ops=127.0.0.1:1")
	m.run(1, "holds other files", append(listen, "--data", ".")...)
	m.run(2, "--isolate nothing", append(listen, "--", "--isolate", "nothing")...)
	m.run(2, "gateway cannot start", append(listen, "--auth-issuer", "a")...)
	m.run(1, "is not running", "rollout")
	must(t, m.data.WriteState(datadir.State{Redis: true}))
	m.run(1, "last kept its rooms in Redis", listen...)
	must(t, m.data.WriteState(datadir.State{}))
	for size := range 2 { // SQLite takes both for a new database
		must(t, os.WriteFile(m.data.Path(datadir.Store, "limpet.db"), make([]byte, size), 0o600))
		m.run(1, "limpet.db is truncated", listen...)
	}
	m.run(0, `LIMPET_DOMAIN="play.example"`, "install", "--dry-run", "--domain", "play.example")
	m.run(2, "must be set together", "install", "--dry-run", "--tls-cert", "mygame")
	m.run(0, "the licences", "licenses")
	m.run(0, "deploy a build while people play", "--help")
	m.run(0, "--max-rooms", "roomd", "--help")
	m.run(2, `use "./mygame serve"`)
}

// The previous build has no place for what the current one has added.
func TestACopyBringsBackWhatARollbackLoses(t *testing.T) {
	t.Parallel()
	m := newMachine(t, variant{Version: "v1", Forgets: true})
	m.serve("--hosts", "1")
	m.upload("mygame", variant{Version: "v2"})
	m.run(0, "build v2 is running", "rollout", "--watch-for", "1ms")
	ann := m.join(client.NewGuest, 0)
	ann.play("v2", "")
	ann.save()
	m.run(1, "pass its ID to --before", "data", "restore", "count", "--from", "kept", "--yes")
	m.run(1, "--undo --accept lost:count", "rollout", "--undo")
	m.run(0, "1 would lose data", "rollout", "--undo", "--accept", "lost:count")

	m.upload("mygame", variant{Version: "v3"})
	m.run(0, "build v3 is running", "rollout", "--watch-for", "1ms")
	var list api.ChangeList
	out, err := m.command("data", "changes", "--json").Output()
	must(t, err)
	must(t, json.Unmarshal(out, &list))
	m.run(0, "1 room changed", "data", "restore", "count", "--before", list.Changes[1].ID, "--yes")
	ann.play("v3", "")
}
