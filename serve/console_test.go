//go:build integration && e2e && linux

package serve

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/test/support/wait"
)

// console calls the gateway as the console does.
type console struct {
	t *testing.T
	*admin.Client
}

func (m *machine) console() console {
	state, err := m.data.ReadState()
	must(m.t, err)
	_, token, err := opshttp.ReadTokens(m.data.Path(datadir.OpsTokens))
	must(m.t, err)
	return console{m.t, &admin.Client{URLs: state.OpsURLs()[:1], Token: token}}
}

func (c console) request(method, path, body string) (int, []byte) {
	req, err := http.NewRequestWithContext(c.t.Context(), method, c.URLs[0]+path, strings.NewReader(body))
	must(c.t, err)
	req.Header.Set("Authorization", "Bearer "+c.Token)
	resp, err := http.DefaultClient.Do(req)
	must(c.t, err)
	defer func() { _ = resp.Body.Close() }()
	got, err := io.ReadAll(resp.Body)
	must(c.t, err)
	return resp.StatusCode, got
}

func (c console) idle() (s api.Server) {
	wait.Until(c.t, "the server has finished", func() bool {
		var err error
		s, err = admin.GetServer.Call(c.t.Context(), c.Client, admin.Nothing{})
		return err == nil && !s.Rollback.Running
	})
	return s
}

func TestConsoleRollsBack(t *testing.T) {
	t.Parallel()
	m := newMachine(t, variant{Version: "v1"})
	server := m.serve("--hosts", "1")
	c := m.console()
	if _, book := c.request("GET", "/console/runbook.md", ""); !bytes.Contains(book, []byte("/mygame' rollout --undo")) {
		t.Error("the runbook does not name this server's way back")
	}

	stale := c.idle()
	m.run(1, "the server in "+stale.Data+" makes no remote backups", "backup", "--print-key", "--data", stale.Data)
	m.upload("mygame", variant{Version: "v2"})
	m.run(0, "build v2 is running", "rollout", "--watch-for", "1ms")
	if _, err := admin.RollBack.Call(t.Context(), c.Client, api.RollbackOrder{BuildID: stale.BuildID}); err == nil {
		t.Fatal("a page that shows an earlier build rolls back the current one")
	}
	wait.Until(t, "the rollback starts", func() bool {
		_, err := admin.RollBack.Call(t.Context(), c.Client, api.RollbackOrder{BuildID: c.idle().BuildID})
		return err == nil
	})
	if s := c.idle(); s.Build != "v1" || s.Previous != "" || s.Rollback.Error != "" || s.Reloading {
		t.Fatalf("after the rollback: %+v", s)
	}
	server.stop()
	m.serve("--hosts", "1").logs("was rolled back")
	m.get("", "page v1")
	m.run(0, "build v2 is running", "rollout", "--watch-for", "1ms")
	if id := (builds{dir: m.data}).linked(rejectedLink); id != "" {
		t.Errorf("build %s is deployed, but still rejected", id)
	}
}

func TestUnknownUsersAreReported(t *testing.T) {
	t.Parallel()
	m := newMachine(t, variant{Version: "v1"})
	m.serve("--hosts", "1")
	c := m.console()
	m.run(0, "warning: no player has the ID", "ban", "Salty Gull")
	m.run(0, "./mygame player NAME", "data", "export-user", "Salty Gull")
	m.run(0, "No player has the ID", "player", "Salty Gull")

	m.join(client.NewGuest, 0).play("v1", "")
	online, err := admin.GetPlayer.Call(t.Context(), c.Client, api.PlayerQuery{User: "guest"})
	if err != nil || len(online.Similar) != 1 {
		t.Fatalf("%+v, %v", online, err)
	}
	for user, unknown := range map[string]bool{"Salty Gull": true, online.Similar[0]: false} {
		for _, path := range []string{"data/export-user", "ban", "delete-user"} {
			body := fmt.Sprintf(`{"user":%q}`, user)
			if path == "ban" {
				body = fmt.Sprintf(`{"user":%q,"for":60}`, user)
			}
			if status, got := c.request("POST", "/v1/"+path, body); status != http.StatusOK || bytes.Contains(got, []byte(`"unknown"`)) != unknown {
				t.Errorf("%s of %s: status %d, %s", path, user, status, got)
			}
		}
	}
	m.run(0, `"rooms": {}`, "data", "export-user", online.Similar[0])
}

func TestHelpBeginsWithDailyUse(t *testing.T) {
	t.Parallel()
	m := newMachine(t, variant{Version: "v1"})
	m.run(0, "[flags]\n\nEveryday commands:\n  serve ", "--help")
	usual, _, _ := strings.Cut(m.run(0, "--acme-ca", "serve", "--help"), "Other flags:")
	if !strings.Contains(usual, "\n  --backup-to") || strings.Count(usual, "\n  --") > 7 {
		t.Errorf("the help of serve begins with:\n%s", usual)
	}
}
