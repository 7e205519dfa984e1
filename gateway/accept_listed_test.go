package gateway

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestOriginPatterns(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		n := start(t, func(c *Config) { c.Origins = []string{"https://*.Game.example", "http://*.test.example:5173"} })
		for origin, want := range map[string]bool{
			"https://a.game.example": true, "https://a.b.game.example:443": true, "http://a.test.example:5173": true,
			"https://game.example": false, "https://.game.example": false, "https://mygame.example": false, "http://a.game.example": false,
			"https://a.game.example:8443": false, "https://a.game.example.other.example": false, "http://a.test.example": false,
		} {
			if got := n.welcomes(origin); got != want {
				t.Errorf("origin %q is let in: %v, want %v", origin, got, want)
			}
		}
	})
}

func TestDevelopmentGatewayRefusesForeignHosts(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		n := start(t, func(c *Config) {
			c.LocalPages, c.Origins = true, []string{"https://mine.example", "https://*.tunnel.example"}
			c.Static = http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
		})
		for host, foreign := range map[string]bool{
			"other.example": true, "other.example:8080": true, "localhost.other.example": true, "127.0.0.1.other.example": true,
			"LOCALHOST:8080": false, "game.localhost": false, "[::1]:8080": false, "192.168.0.7:5173": false, "mine.example:8080": false,
			"a.tunnel.example": false,
		} {
			for _, path := range []string{"/", "/main.ts", "/client/limpet.js", "/dev/token", "/healthz", "/?limpet-origin="} {
				w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, path, nil)
				r.Host = host
				if (door{n.Gateway}).ServeHTTP(w, r); (w.Code == http.StatusMisdirectedRequest) != foreign {
					t.Errorf("%s%s: status %d", host, path, w.Code)
				}
			}
			c, resp, err := n.dialer().Dial(n.url, http.Header{"Host": {host}})
			if err == nil {
				_ = c.Close()
			}
			if resp == nil || (resp.StatusCode == http.StatusMisdirectedRequest) != foreign {
				t.Errorf("WebSocket at %s: %v", host, err)
			}
		}
	})
}
