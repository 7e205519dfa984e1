package gateway

import (
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/pressure"
)

// check asks as a balancer does that has no name for the gateway, and returns the
// answer's status and body.
func (n *node) check(request string) (status int, body string) {
	n.t.Helper()
	resp := n.request(request + " HTTP/1.0\r\n\r\n").response()
	raw, err := io.ReadAll(resp.Body)
	if err != nil && !strings.HasPrefix(request, "HEAD") { // whose answer has a length, and no body
		n.t.Fatal(err)
	}
	return resp.StatusCode, strings.TrimSpace(string(raw))
}

// Balancers check the port that players use: a gateway is ready while it takes them,
// and after it was full not before some have left.
func TestHealthChecksOfPlayersPort(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		var level atomic.Int32
		var busy atomic.Bool
		n := start(t, func(c *Config) {
			c.Limits.Connections = 40
			c.Pressure = func() pressure.Level { return pressure.Level(level.Load()) }
			c.Ready = func() bool { return !busy.Load() }
		})
		ready := func(want int) {
			t.Helper()
			for _, request := range []string{"OPTIONS /", "GET /", "HEAD /readyz", "GET /readyz"} {
				if got, _ := n.check(request); got != want {
					t.Errorf("%s is answered %d, want %d", request, got, want)
				}
			}
			if got, body := n.check("GET /healthz"); got != http.StatusOK || body != `{"alive":true}` {
				t.Errorf("health: %d %s", got, body)
			}
		}
		ready(http.StatusOK)
		if got, _ := n.check("GET /elsewhere"); got != http.StatusNotFound {
			t.Errorf("elsewhere: %d", got)
		}
		if got, _ := n.check("POST /readyz"); got != http.StatusNotFound {
			t.Errorf("POST: %d", got)
		}
		var all []*player
		for range 40 {
			all = append(all, n.connect())
		}
		ready(http.StatusServiceUnavailable)
		leave := func(p *player) {
			before := n.Connections()
			p.ws.Close()
			until(t, "one has left", func() bool { return n.Connections() < before })
		}
		leave(all[0])
		ready(http.StatusServiceUnavailable)
		leave(all[1])
		ready(http.StatusOK)
		n.connect()
		ready(http.StatusOK)
		level.Store(int32(pressure.NoConnections))
		ready(http.StatusServiceUnavailable)
		level.Store(int32(pressure.NoRooms))
		ready(http.StatusOK)
		busy.Store(true)
		ready(http.StatusServiceUnavailable)
		if _, body := n.check("GET /readyz"); body != `{"ready":false}` {
			t.Errorf("it says %s", body)
		}
		busy.Store(false)
		n.conns.setDraining(true)
		ready(http.StatusServiceUnavailable)
	})
}

// A program's own pages go before the gateway's answers.
func TestHealthChecksLeavePagesAlone(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		pages := http.NewServeMux()
		pages.HandleFunc("GET /{$}", func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "the game") })
		pages.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("X-Own", "yes")
			w.WriteHeader(http.StatusTeapot)
		})
		n := start(t, func(c *Config) { c.Static = pages })
		for request, want := range map[string]string{"GET /": "the game", "GET /readyz": `{"ready":true}`, "GET /healthz": "", "GET /x": "404 page not found"} {
			if _, body := n.check(request); body != want {
				t.Errorf("%s is answered %q, want %q", request, body, want)
			}
		}
		if resp := n.request("GET /healthz HTTP/1.0\r\n\r\n").response(); resp.StatusCode != http.StatusTeapot || resp.Header.Get("X-Own") != "yes" {
			t.Errorf("the program's own answer: %s, %v", resp.Status, resp.Header)
		}
	})
}

// Proxies that don't pass Upgrade on are the usual reason for no connection at all.
func TestHandshakeThatAProxyStripped(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		var log lines
		n := start(t, func(c *Config) { c.Log = zerolog.New(&log) })
		resp := n.request("GET / HTTP/1.1\r\nHost: game.example\r\nConnection: close\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n").response()
		if got := log.with("Upgrade header"); resp.StatusCode != http.StatusNotFound || len(got) != 1 {
			t.Errorf("%s, and the log says %q", resp.Status, got)
		}
	})
}
