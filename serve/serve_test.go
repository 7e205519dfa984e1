//go:build integration && linux

package serve

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/test/support/wait"
)

// TestLifeOfAServer follows a game from its first start to a restore on another machine.
func TestLifeOfAServer(t *testing.T) {
	t.Parallel()
	m := newMachine(t, variant{Version: "v1"})
	server := m.serve("--", "--word", "two words")
	ann := m.join(client.NewGuest, 0)
	first := ann.play("v1", "")
	if !strings.HasPrefix(first.User, "guest~") || first.Word != "two words" || first.Variable != "set" {
		t.Errorf("the room sees %+v", first)
	}
	m.get("", "page v1")
	m.run(1, "is in use by ./mygame serve (pid ", "serve", "--listen", freeAddr(t))
	m.run(1, m.listen+" is in use", "serve", "--listen", m.listen, "--data", t.TempDir())
	m.run(2, `did you mean "rollout"?`, "reload")
	m.run(0, "", "ban", "cheater")
	checkPrivate(m)

	// The file is replaced. Then the game's code crashes a host, which must not come back with the new build.
	m.upload("mygame", variant{Version: "v2"})
	m.write("crash", nil)
	ann.play("v1", filepath.Join(m.home, "crash"))
	server.logs("restarted, pid")
	m.hostsRun(2, "v1")
	m.get("", "page v1")

	m.run(0, "build v2 is running", "rollout", "--watch-for", "1ms", "--tolerate", "100")
	ann.play("v2", "")
	m.get("", "page v2")
	m.get("route", "route v2 200")
	m.get(asset("v1"), "script v1")
	m.get(asset("v2"), "script v2")

	ann.save()
	m.run(0, "1 rooms, 0 would not load", "rehearse")
	m.run(0, "1 rooms, 0 would not load", "rehearse", "--data", string(m.data))
	m.run(1, "typo is not a data directory", "backup", "--data", "typo", "carried")
	m.run(1, "a backup is a directory", "backup", "nightly.tar.gz")
	m.run(0, "backed up", "backup", "carried")
	m.run(1, "is in use by", "restore", "carried")
	server.stop()

	// A restart reuses the copy of its build, as it must on a full disk, and keeps the history.
	copied, page := m.data.Path(currentLink, binDir, "serve-test"), m.data.Path(currentLink, "pages", "index.html")
	before, err := os.Stat(copied)
	must(t, err)
	server = m.serve()
	if after, err := os.Stat(copied); err != nil || !after.ModTime().Equal(before.ModTime()) {
		t.Errorf("the executable was copied again: %v", err)
	}
	m.run(0, "cheater", "history")
	server.stop()
	must(t, os.Truncate(page, 0)) // as by a power failure
	server = m.serve("--hosts", "1")
	m.get("", "page v2")
	server.stop()

	other := newMachine(t, variant{Version: "v2"})
	other.run(0, "restored", "restore", filepath.Join(m.home, "carried"))
	other.serve("--hosts", "1")
	if again := other.join(ann.Guest(), ann.count).play("v2", ""); again.User != first.User || again.Word != first.Word {
		t.Errorf("the room saw %+v, and now sees %+v", first, again)
	}
	other.run(0, "cheater", "bans")
}

func TestBackupsInTheDataDirectory(t *testing.T) {
	t.Parallel()
	m := newMachine(t, variant{Version: "v1"})
	env := m.env
	m.env = append(slices.Clip(env), setting("ops", freeAddr(t))) // as after install --ops
	server := m.serve("--hosts", "1", "--backup-every", "1s")
	m.env = env
	ann := m.join(client.NewGuest, 0)
	ann.play("v1", "")
	ann.save()
	early := m.backedUp()
	m.psShows(" ago, to " + m.data.Path(datadir.Backups))
	m.psShows("No backup leaves this machine")
	readsBackups(m)
	m.run(0, "rooms read: 1", "backup", "--check")
	ann.play("v1", "")
	ann.save()
	ann.Close()
	server.stop()

	other := newMachine(t, variant{Version: "v1"})
	must(t, os.CopyFS(other.data.Path(datadir.Backups), os.DirFS(m.data.Path(datadir.Backups))))
	other.run(1, "has backups up to", "serve", "--listen", other.listen)
	other.run(0, "restored", "restore")
	other.serve()
	other.join(ann.Guest(), 2).play("v1", "")

	relative := filepath.Base(string(m.data))
	m.run(0, "  by ", "restore", "--list", "--data", relative)
	m.run(0, "restored", "restore", "--at", early, "--data", relative)
	must(t, os.RemoveAll(m.data.Path(datadir.Backups)))
	must(t, os.WriteFile(m.data.Path(datadir.Backups), nil, 0o600)) // in place of the directory
	m.serve("--hosts", "1", "--backup-every", "1s")
	m.join(ann.Guest(), 1).play("v1", "")
	m.psShows("WARNING Backups are failing")
}

func (m *machine) psShows(text string) {
	m.t.Helper()
	wait.For(m.t, "ps shows "+text, func() error {
		if out, _ := m.command("ps").CombinedOutput(); !strings.Contains(strings.Join(strings.Fields(string(out)), " "), text) {
			return errors.New(string(out))
		}
		return nil
	})
}

// readsBackups reads the room count/one in the backups, as the console does and in the ways that must fail.
func readsBackups(m *machine) {
	t := m.t
	state, err := m.data.ReadState()
	must(t, err)
	_, token, err := opshttp.ReadTokens(m.data.Path(datadir.OpsTokens))
	must(t, err)
	gateway := &admin.Client{URLs: state.OpsURLs()[:1], Token: token}
	wait.For(t, "the room is read", func() error { // retention may delete the backup meanwhile
		s, err := admin.ExportState.Call(t.Context(), gateway, api.ExportOrder{Room: "count/one", From: "1ms"})
		if err == nil && (s.Saved.IsZero() || !strings.Contains(string(s.State), "1")) {
			t.Errorf("the backup has %+v", s)
		}
		return err
	})
	if _, err := admin.ExportState.Call(t.Context(), gateway, api.ExportOrder{Room: "count/one", From: "7d"}); !strings.Contains(fmt.Sprint(err), "no backup is that old") {
		t.Errorf("reading last week's backup: %v", err)
	}
	elsewhere := strings.Replace(gateway.URLs[0], "127.0.0.1", "localhost", 1) // the command takes it for another cluster
	m.run(1, "no backups of this cluster", "data", "export", "count/one", "--from", "1ms", "--ops", elsewhere,
		"--ops-token-file", m.data.Path(datadir.OpsTokens))
}

// checkPrivate checks that other users of the machine can neither read the data nor use the admin API.
func checkPrivate(m *machine) {
	m.t.Helper()
	for name, want := range map[string]fs.FileMode{"": 0o700, "secrets": 0o700, "secrets/cluster.key": 0o600, "secrets/ops-tokens": 0o600} {
		if info, err := os.Stat(m.data.Path(name)); err != nil || info.Mode().Perm() != want {
			m.t.Errorf("%s: %v, %v; want mode %v", m.data.Path(name), info, err, want)
		}
	}
	state, err := m.data.ReadState()
	must(m.t, err)
	for _, url := range state.OpsURLs() {
		resp, err := http.Get(url + "/v1/cluster")
		must(m.t, err)
		if must(m.t, resp.Body.Close()); resp.StatusCode != http.StatusUnauthorized {
			m.t.Errorf("%s without a token: %s", url, resp.Status)
		}
	}
}
