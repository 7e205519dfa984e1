package admin

import (
	"context"
	"net"
	"net/http"
	"testing"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/sys/metric"
	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/web"
)

func TestConsoleIsOpenAndWhatItShowsIsNot(t *testing.T) {
	const token = "a-token-of-some-length"
	c, err := daemon.OpenCluster(daemon.ClusterFlags{Name: "gateway-1", Cluster: "test", Gossip: "127.0.0.1:0"},
		daemon.Self{Role: directory.RoleGateway, Ops: "127.0.0.1:1", Log: zerolog.Nop()})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	ops, err := opshttp.New(opshttp.Flags{Addr: "0.0.0.0:0", TokenFile: tokenFile(t, "read "+token+"\n")}, zerolog.Nop(), daemon.NewRegistry("testd"))
	if err != nil {
		t.Fatal(err)
	}
	Serve(Node{Parts: &daemon.Parts{}, Cluster: c, Ops: ops, Metrics: metric.NewRegistry()})
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- ops.Run(ctx, ln) }()
	defer func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}()
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	ask := func(method, path, token string) *http.Response {
		t.Helper()
		req, err := http.NewRequestWithContext(t.Context(), method, "http://"+ln.Addr().String()+path, nil)
		if err != nil {
			t.Fatal(err)
		}
		if token != "" {
			req.Header.Set("Authorization", "Bearer "+token)
		}
		resp, err := client.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		return resp
	}
	for _, path := range []string{"/", "/console/", "/console/main.js", "/console/console.css", "/console/runbook.md"} {
		if resp := ask("GET", path, ""); resp.StatusCode != http.StatusOK || resp.Header.Get("Content-Security-Policy") != web.ConsoleCSP {
			t.Errorf("%s: %d, policy %q", path, resp.StatusCode, resp.Header.Get("Content-Security-Policy"))
		}
	}
	for _, r := range [][2]string{{"GET", "/v1/fleet"}, {"GET", "/v1/room?room=chat/a"}, {"POST", "/v1/query"}, {"POST", "/v1/close"}, {"POST", "/v1/kick"}} {
		if resp := ask(r[0], r[1], ""); resp.StatusCode != http.StatusUnauthorized {
			t.Errorf("%s without a token: %s", r[1], resp.Status)
		}
	}
	for _, path := range []string{"/v1/close", "/v1/kick", "/v1/drain"} {
		if resp := ask("POST", path, token); resp.StatusCode != http.StatusForbidden {
			t.Errorf("%s with a token to read: %s", path, resp.Status)
		}
	}
	for path, want := range map[string]int{ // what all see, and what one alone does
		"/v1/room/state?room=cards/a": http.StatusNotFound, "/v1/room/state/member?room=cards/a&member=7": http.StatusForbidden,
	} {
		if resp := ask("GET", path, token); resp.StatusCode != want {
			t.Errorf("%s with a token to read: %s", path, resp.Status)
		}
	}
}
