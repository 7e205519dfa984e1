package routes_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/program/gatewayd"
	"github.com/limpet-games/limpet/internal/program/roomd"
	"github.com/limpet-games/limpet/internal/program/site/routes"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/test/support/memstore"
	"github.com/limpet-games/limpet/test/support/simnet"
)

type network struct{ *simnet.Process }

func port(addr string) int { return int(netip.MustParseAddrPort(addr).Port()) }

func (n network) Listen(addr string) (net.Listener, error) { return n.Process.Listen(port(addr)), nil }
func (n network) Gossip(addr string) memberlist.Transport  { return n.Process.Gossip(port(addr)) }

// counter is a room that counts its commands.
type counter struct{ n int }

var counterRoutes = []rooms.Route{rooms.OnJoin((*counter).Join), rooms.OnInput((*counter).Input), rooms.OnCommand((*counter).Command)}

func (*counter) Join(rooms.Room, rooms.Member, []byte) error  { return nil }
func (*counter) Input(rooms.Room, rooms.Member, []byte) error { return nil }
func (*counter) Leave(rooms.Room, rooms.Member, rooms.Reason) {}
func (c *counter) Command(rooms.Room, []byte) ([]byte, error) {
	c.n++
	return fmt.Append(nil, c.n), nil
}

// cluster is a gateway and room hosts with their real wiring, in virtual time.
type cluster struct {
	*testing.T
	net     *simnet.Network
	store   *memstore.Store
	dir     string
	nodes   []*node
	gateway *node
}

type node struct {
	*simnet.Process
	stop func() // like SIGTERM; it returns when the process has ended
}

const gatewayURL = "http://10.0.0.1:8080"

func simulate(t *testing.T, test func(c *cluster)) {
	dir := t.TempDir()
	if err := os.CopyFS(dir, fstest.MapFS{"key": {Data: []byte(strings.Repeat("secret-", 6))}, "web/main.js": {Data: []byte("script")}}); err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{T: t, net: simnet.New(1), store: memstore.New(), dir: dir}
		c.net.SetBuffer(64 << 10)
		defer func() {
			for _, n := range c.nodes {
				n.stop()
			}
			time.Sleep(time.Minute) // for memberlist's last probes
		}()
		c.gateway = c.startGateway()
		test(c)
	})
}

func (c *cluster) startGateway() *node {
	return c.start(func(ip string, flags []string, n network) (*daemon.Embedded, error) {
		return gatewayd.Embed(append(flags, "--listen", ip+":8080", "--io-uring", "off", "--insecure-no-tls", "--guests",
			"--trusted-proxies", "10.9.9.9", "--origins", "https://*.portal.example", "--pages", filepath.Join(c.dir, "web")), n, zerolog.Nop())
	})
}

func (c *cluster) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c *cluster) start(embed func(ip string, flags []string, n network) (*daemon.Embedded, error)) *node {
	ip := fmt.Sprint("10.0.0.", len(c.nodes)+1)
	n := &node{Process: c.net.Process(ip)}
	d, err := embed(ip, []string{"--name", fmt.Sprint("node-", len(c.nodes)), "--gossip", ip + ":7400", "--link", ip + ":7401",
		"--ops", "127.0.0.1:7402", "--join", "10.0.0.1:7400", "--cluster-key-file", filepath.Join(c.dir, "key")}, network{n.Process})
	c.must(err)
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error)
	go func() { ended <- d.Run(ctx) }()
	n.stop = sync.OnceFunc(func() {
		cancel()
		if err := <-ended; err != nil && !n.Dead() {
			c.Errorf("%s: %v", ip, err)
		}
		n.Kill()
	})
	c.nodes = append(c.nodes, n)
	time.Sleep(2 * time.Second)
	return n
}

// handlers maps patterns to handlers.
type handlers map[string]http.HandlerFunc

func (c *cluster) startHost(serves handlers) *node {
	var all []routes.Route
	for pattern, h := range serves {
		all = append(all, routes.Route{Pattern: pattern, Handler: h})
	}
	return c.start(func(_ string, flags []string, n network) (*daemon.Embedded, error) {
		return roomd.Embed(append(flags, "--shared-memory", ""), n, c.store, zerolog.Nop(), all,
			rooms.Kind{Name: "counter", New: func() rooms.Handler { return &counter{} }, Routes: counterRoutes, Durability: rooms.None()})
	})
}

// send sends "METHOD PATH" or "METHOD URL" from an address, with headers of the form "Name: value". It follows no redirect.
func (c *cluster) send(from, line string, body io.Reader, headers ...string) (*http.Response, error) {
	method, path, _ := strings.Cut(line, " ")
	if strings.HasPrefix(path, "/") {
		path = gatewayURL + path
	}
	r, err := http.NewRequest(method, path, body)
	if err != nil {
		return nil, err
	}
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		r.Header.Add(name, value)
	}
	p := c.net.Process(from)
	return (&http.Transport{DisableKeepAlives: true, ExpectContinueTimeout: time.Hour,
		DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) { return p.Dial(ctx, addr) }}).RoundTrip(r)
}

const player = "192.0.2.1"

// text returns "STATUS BODY", or "broken".
func text(resp *http.Response, err error) string {
	if err != nil {
		return "broken"
	}
	body, err := io.ReadAll(resp.Body)
	if errors.Join(err, resp.Body.Close()) != nil {
		return "broken"
	}
	return strings.TrimSpace(fmt.Sprint(resp.StatusCode, " ", string(body)))
}

// expect checks the start of the text of a player's request without a body.
func (c *cluster) expect(line, want string, headers ...string) {
	c.Helper()
	if got := text(c.send(player, line, nil, headers...)); !strings.HasPrefix(got, want) {
		c.Errorf("%s %q: got %q, want %q", line, headers, got, want)
	}
}

func say(w http.ResponseWriter, a ...any) { _, _ = fmt.Fprintln(w, a...) } // the client checks what arrives

func saying(text string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { say(w, text) }
}
