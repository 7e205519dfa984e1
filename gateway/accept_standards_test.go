package gateway

import (
	"io"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/gateway/internal/socket/handshakes"
)

func TestOriginsOfNativeLibraries(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		n := start(t, func(c *Config) { c.Origins = []string{"https://play.example"} })
		for origin, want := range map[string]int{ // the request's Host is game.example
			"ws://game.example": 101, "wss://game.example": 101, "wss://GAME.example:443": 101, "wss://game.example:8443": 101,
			"wss://play.example": 101, "wss://play.example:443": 101,
			"wss://other.example": 403, "wss://game.example.other.example": 403, "ws://play.example": 403, "wss://": 403,
			"https://game.example:8443": 403,
		} {
			if resp := n.request(handshakes.Good + "Origin: " + origin + "\r\n\r\n").response(); resp.StatusCode != want {
				t.Errorf("origin %s: %s, want %d", origin, resp.Status, want)
			}
		}
	})
}

func TestSubprotocolsInSeveralLines(t *testing.T) {
	socketTest(t, func(t testing.TB) {
		n := start(t)
		const line = "Sec-WebSocket-Protocol: "
		resp := n.request(strings.Replace(handshakes.Good, line, line+"chat\r\n"+line, 1) + "\r\n").response()
		if got := resp.Header.Get("Sec-WebSocket-Protocol"); resp.StatusCode != http.StatusSwitchingProtocols || got != "limpet.v1" {
			t.Errorf("%s with subprotocol %q", resp.Status, got)
		}
		if resp := n.request(handshakes.Good + line + tokenProtocol + "*\r\n\r\n").response(); resp.StatusCode != http.StatusBadRequest {
			t.Errorf("a malformed token in the second line: %s", resp.Status)
		}
	})
}

func TestIdleConnectionsOfProxies(t *testing.T) {
	simulate(t, func(t testing.TB) {
		n := start(t, func(c *Config) {
			c.Proxies, c.Limits.HTTP = []netip.Prefix{netip.MustParsePrefix("0.0.0.0/0")}, 2
		})
		const check = "HEAD /healthz HTTP/1.1\r\nHost: game.example\r\n\r\n"
		c := n.request(check)
		c.response()
		time.Sleep(601 * time.Second)
		must(t, c.nc.SetDeadline(deadline(t)))
		write(t, c.nc, []byte(check))
		if resp := c.response(); resp.StatusCode != http.StatusOK || resp.Close {
			t.Errorf("after ten idle minutes: %s, closes: %t", resp.Status, resp.Close)
		}
		second := n.request(check)
		if said, err := io.ReadAll(second.r); err != nil || !strings.Contains(string(said), "Connection: close") {
			t.Errorf("idle connections may take more than half of all: %q, %v", said, err)
		}
	})
}
