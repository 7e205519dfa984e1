package gateway

import (
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"testing"
)

// FuzzProxyHeaders feeds a handshake's headers: whatever they say, a client
// counts for an address that a proxy which is believed has seen, or its own; and
// an origin is let in only where it is the one that was listed.
func FuzzProxyHeaders(f *testing.F) {
	f.Add("198.51.100.7, 10.0.0.1", "https://game.example", "limpet.v1, limpet.token.YWJj")
	f.Add("unknown, ::ffff:10.0.0.2,[2001:db8::1]:80", "null", "limpet.token.")
	f.Add(",,, 2001:db8::1%eth0", "HTTPS://GAME.EXAMPLE:443", "")
	g := newNode(f, func(c *Config) {
		c.Origins, c.Proxies = []string{"https://game.example"}, []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}
	}).serve()
	f.Fuzz(func(t *testing.T, via, from, protocols string) {
		r := &http.Request{Method: "GET", Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1, Host: "10.9.9.9", RemoteAddr: "203.0.113.9:1", Header: http.Header{
			"X-Forwarded-For": strings.Split(via, "\n"), "Origin": {from}, "Sec-Websocket-Protocol": {"limpet.v1, " + protocols},
			"Sec-Websocket-Version": {"13"},
		}}
		if got := g.sockets.ClientAddr(r); got != netip.MustParseAddr("203.0.113.9") {
			t.Errorf("a stranger's headers make it %s", got)
		}
		r.RemoteAddr = "10.0.0.3:1"
		if got := g.sockets.ClientAddr(r); !got.IsValid() || got.Zone() != "" || got.Is4In6() {
			t.Errorf("behind a proxy: %s", got)
		}
		// What the nearest proxy writes behind it stands, whatever a client has begun with.
		seen := netip.MustParseAddr("198.51.100.7")
		for name, said := range map[string]string{"X-Forwarded-For": "198.51.100.7", "Forwarded": `proto=https;for="198.51.100.7:80"`} {
			to := &http.Request{RemoteAddr: r.RemoteAddr, Header: http.Header{name: {via + ", " + said}}}
			if got := g.sockets.ClientAddr(to); got != seen {
				t.Errorf("%s: %q makes %s %s", name, via, seen, got)
			}
		}
		status, _ := g.checkHandshake(r)
		if listed := g.origins.Check(from, r.Host) == nil; (status == 0) != listed {
			t.Errorf("origin %q: %d, listed %v", from, status, listed)
		}
		if u, err := url.Parse(from); status == 0 && (err != nil || !strings.EqualFold(u.Hostname(), "game.example") && u.Hostname() != r.Host) {
			t.Errorf("origin %q is accepted", from)
		}
		if token, err := handshakeToken(r); err == nil && len(token) > 4<<10 {
			t.Errorf("token of %d bytes", len(token))
		}
	})
}
