package gateway

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/gorilla/websocket"
	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/gateway/internal/socket/handshakes"
)

// behindBalancer trusts the test's own address, which says whose its connections are.
func behindBalancer(c *Config) {
	c.Proxies, c.ProxyProtocol = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}, true
	c.Limits.AddressConnections, c.Limits.AddressHandshakes = 2, 1000
}

// account is what an address has.
func (n *node) account(a string) (open struct{ webSockets, http int }) {
	open.webSockets, open.http = n.addresses.Open(netip.MustParseAddr(a))
	return open
}

// balanced connects as a balancer does that writes a header ahead of a client's
// bytes; cut says after how many of its own bytes it takes a breath.
func (n *node) balanced(client string, cut int) (*websocket.Conn, *http.Response, error) {
	d := n.dialer()
	d.TLSClientConfig = &tls.Config{InsecureSkipVerify: true}
	d.NetDialContext = func(context.Context, string, string) (net.Conn, error) {
		until(n.t, "nobody else is coming", func() bool { return n.counted() == 0 })
		nc := n.dialTCP()
		header := "PROXY TCP4 " + client + " 10.0.0.1 51234 443\r\n"
		before := n.account(client).http
		io.WriteString(nc, header[:cut])
		if cut == len(header) {
			until(n.t, "the header is heard alone", func() bool { return n.account(client).http > before })
		} else if cut > 0 {
			until(n.t, "its beginning is heard", func() bool { return n.counted() == 1 && !n.listening() })
		}
		return &headed{Conn: nc, head: header[cut:]}, nil
	}
	return d.Dial(n.url, nil)
}

// listening reports whether a loop waits for what a connection says first.
func (n *node) listening() bool { return n.sockets.Counts().Pending > n.Connections() }

// headed writes a head together with what is written first.
type headed struct {
	net.Conn
	head string
}

func (h *headed) Write(p []byte) (int, error) {
	if h.head == "" {
		return h.Conn.Write(p)
	}
	n, err := h.Conn.Write(append([]byte(h.head), p...))
	n, h.head = max(0, n-len(h.head)), ""
	return n, err
}

// A balancer that can't write headers of HTTP says ahead of each connection whose it
// is, and each client is held to its own limit: with TLS behind it or without, in
// whatever pieces it comes.
func TestProxyProtocol(t *testing.T) {
	plain := start(t, behindBalancer)
	for name, n := range map[string]*node{"plain": plain, "TLS": startTLS(t, newAuthority(t), behindBalancer)} {
		for i, cut := range []int{0, 4, len("PROXY TCP4 203.0.113.0 10.0.0.1 51234 443\r\n")} {
			client := fmt.Sprintf("203.0.113.%d", i)
			var all []*websocket.Conn
			for range 2 {
				ws, resp, err := n.balanced(client, cut)
				if err != nil {
					t.Fatalf("%s, cut at %d: %v, %+v", name, cut, err, resp)
				}
				all = append(all, ws)
			}
			if _, resp, err := n.balanced(client, cut); err == nil || resp == nil || resp.StatusCode != http.StatusServiceUnavailable {
				t.Errorf("%s, cut at %d: a third connection of one client: %v, %+v", name, cut, err, resp)
			}
			if have := n.account(client); have.webSockets != 2 {
				t.Errorf("%s, cut at %d: %+v", name, cut, have)
			}
			for _, ws := range all {
				ws.Close()
			}
			until(t, "nothing of it is left", func() bool {
				return n.account(client).webSockets == 0 && n.account(client).http == 0 && n.counted() == 0
			})
		}
		// The balancer's own connections: a check of its health, and players of whom it says nothing.
		for _, header := range []string{"", "PROXY UNKNOWN\r\n", "\r\n\r\n\x00\r\nQUIT\n\x20\x00\x00\x00"} {
			if n == plain {
				c := n.request(header + handshakes.Good + "\r\n")
				if resp := c.response(); resp.StatusCode != http.StatusSwitchingProtocols {
					t.Errorf("after %q: %s", header, resp.Status)
				}
			}
		}
	}
	for _, broken := range []string{"PROXY TCP4 a b c d\r\n", "\r\n\r\n\x00\r\nQUIT\n\x31\x11\x00\x00"} {
		c := plain.request(broken + handshakes.Good + "\r\n")
		if said, err := io.ReadAll(c.r); len(said) > 0 {
			t.Errorf("after %q: %q, %v", broken, said, err)
		}
	}
	until(t, "none is counted", func() bool { return plain.counted() == 0 })
}

func TestRequiredProxyProtocol(t *testing.T) {
	n := start(t, behindBalancer, func(c *Config) { c.ProxyProtocol, c.RequireProxyProtocol = false, true })
	if resp := n.request("PROXY TCP4 203.0.113.7 10.0.0.1 1 2\r\n" + handshakes.Good + "\r\n").response(); resp.StatusCode != http.StatusSwitchingProtocols {
		t.Errorf("with the header: %s", resp.Status)
	}
	if said, err := io.ReadAll(n.request(handshakes.Good + "\r\n").r); len(said) > 0 {
		t.Errorf("without the header: %q, %v", said, err)
	}
}

// A client's own word for who it is counts for nothing, and the log says what to do
// if it was a balancer.
func TestProxyProtocolOfStrangers(t *testing.T) {
	var log lines
	n := start(t, func(c *Config) { c.ProxyProtocol, c.Log = true, zerolog.New(&log) })
	for range 2 {
		if resp := n.request("PROXY TCP4 203.0.113.7 10.0.0.1 1 2\r\n" + handshakes.Good + "\r\n").response(); resp.StatusCode != http.StatusBadRequest {
			t.Errorf("%s", resp.Status)
		}
	}
	if got := log.with("--proxy-protocol"); len(got) != 1 || !strings.Contains(got[0], `"address":"127.0.0.1"`) {
		t.Errorf("the log says %q", got)
	}
}

// Who gives a gateway players of whom it does not tell, or whom it was not told of,
// has a line in the log that names the address and the setting: one.
func TestAdviceOnProxies(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		var log lines
		n := start(t, func(c *Config) {
			c.Proxies, c.Log = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}, zerolog.New(&log)
			c.Limits.AddressConnections, c.Limits.AddressHandshakes = 3, 1000
		})
		come := func(forwarded string) int {
			h := http.Header{}
			if forwarded != "" {
				h.Set("X-Forwarded-For", forwarded)
			}
			ws, resp, err := n.dialer().Dial(n.url, h)
			if err == nil {
				t.Cleanup(func() { ws.Close() })
			}
			return resp.StatusCode
		}
		for i := range 10 {
			if got := come(""); got != http.StatusSwitchingProtocols {
				t.Errorf("player %d of a proxy that names none: %d", i, got)
			}
			if got, want := come(fmt.Sprintf("203.0.113.%d, 192.0.2.1", i)), i < 3; (got == http.StatusSwitchingProtocols) != want {
				t.Errorf("player %d behind a balancer that is not listed: %d", i, got)
			}
			come(fmt.Sprintf("203.0.113.%d, 10.0.0.5", i))
		}
		for _, want := range [][2]string{
			{"127.0.0.1", "sends no client address"}, {"192.0.2.1", "--trusted-proxies"}, {"10.0.0.5", "not in --trusted-proxies"}, {"10.0.0.5", "--address-connections"},
		} {
			if got := log.with(`"address":"`+want[0]+`"`, want[1]); len(got) != 1 {
				t.Errorf("on %s with %q the log says %q", want[0], want[1], got)
			}
		}
	})
}

// lines keeps what is logged.
type lines struct {
	mu  sync.Mutex
	all bytes.Buffer
}

// Write is io.Writer's.
func (l *lines) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.all.Write(p)
}

// with lists the lines that hold all of some texts.
func (l *lines) with(texts ...string) (found []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for line := range strings.Lines(l.all.String()) {
		if !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(line, text) }) {
			found = append(found, line)
		}
	}
	return found
}
