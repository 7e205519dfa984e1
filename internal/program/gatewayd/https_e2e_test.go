//go:build e2e && linux

package gatewayd

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/fstest"
	"time"

	"github.com/gorilla/websocket"
	"github.com/hashicorp/memberlist"
	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/test/harness/pebble"
	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

type loopback struct{}

func (loopback) Listen(addr string) (net.Listener, error) { return net.Listen("tcp", addr) }
func (loopback) Gossip(string) memberlist.Transport       { return nil }
func (loopback) Dial(ctx context.Context, addr string) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "tcp", addr)
}

// acmeServer is a machine with a gateway that obtains certificates.
type acmeServer struct {
	t                *testing.T
	http, https, ops int // ports
	data             string
	ca               *pebble.Pebble

	mu  sync.Mutex
	log strings.Builder
}

func newACMEServer(t *testing.T) *acmeServer {
	return &acmeServer{t: t, http: pebble.FreePort(t), https: pebble.FreePort(t), ops: pebble.FreePort(t), data: t.TempDir()}
}

func local(port int) string { return fmt.Sprint("127.0.0.1:", port) }

func (s *acmeServer) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *acmeServer) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.log.Write(p)
}

func (s *acmeServer) logged() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.log.String()
}

func (s *acmeServer) start(flags ...string) (stop func()) {
	pages := s.t.TempDir()
	s.must(os.CopyFS(pages, fstest.MapFS{"index.html": {Data: []byte("the game")}}))
	g, err := Embed(slices.Concat(s.ca.Flags(), []string{"--listen", local(s.https), "--listen-http", local(s.http), "--ops", local(s.ops),
		"--gossip", local(pebble.FreePort(s.t)), "--acme-data", s.data, "--pages", pages, "--drain-spread", "0s", "--heartbeat", "10m"}, flags),
		loopback{}, zerolog.New(s).Level(zerolog.InfoLevel))
	s.must(err)
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error)
	go func() { ended <- g.Run(ctx) }()
	stop = sync.OnceFunc(func() {
		cancel()
		if err := <-ended; err != nil || s.t.Failed() {
			s.t.Errorf("gateway: %v\n%s", err, s.logged())
		}
	})
	s.t.Cleanup(stop)
	return stop
}

// dial connects to a port of this machine, whatever the name.
func dial(ctx context.Context, _, addr string) (net.Conn, error) {
	return loopback{}.Dial(ctx, "127.0.0.1"+addr[strings.LastIndexByte(addr, ':'):])
}

// get follows redirects, and returns the body and the certificate, if there is one.
func (s *acmeServer) get(url string) (string, *x509.Certificate, error) {
	c := http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: s.ca.Roots()}}}
	resp, err := c.Get(url)
	if err != nil {
		return "", nil, err
	}
	body, err := io.ReadAll(resp.Body)
	if err = errors.Join(err, resp.Body.Close()); resp.TLS == nil {
		return string(body), nil, err
	}
	return string(body), resp.TLS.PeerCertificates[0], err
}

// awaitPage returns the certificate with which a URL leads to the page, once that is not old.
func (s *acmeServer) awaitPage(scheme, domain string, port int, old *x509.Certificate) (cert *x509.Certificate) {
	s.t.Helper()
	wait.For(s.t, "a certificate for "+domain, func() (err error) {
		var body string
		if body, cert, err = s.get(fmt.Sprintf("%s://%s:%d/", scheme, domain, port)); err == nil && (body != "the game" || cert.Equal(old)) {
			err = fmt.Errorf("got %q, with the old certificate or none", body)
		}
		return err
	})
	return cert
}

// awaitReport waits until the log, /readyz and the health report of limpet ps all have a text.
func (s *acmeServer) awaitReport(text string) {
	s.t.Helper()
	wait.For(s.t, "a report of "+text, func() error {
		for _, path := range []string{"/readyz", "/v1/health"} {
			if body, _, err := s.get("http://" + local(s.ops) + path); !strings.Contains(body, text) {
				return fmt.Errorf("%s: %s %v", path, body, err)
			}
		}
		if !strings.Contains(s.logged(), text) {
			return errors.New("not in the log")
		}
		return nil
	})
}

func TestCertificatesAreIssuedAndKept(t *testing.T) {
	t.Parallel()
	s := newACMEServer(t)
	s.ca = pebble.Start(t, pebble.Config{HTTPPort: s.http, TLSPort: pebble.FreePort(t), Addresses: map[string]string{"typo.test": ""}})
	stop := s.start("--domain", "Play.test,typo.test,spül.test")
	wait.Until(t, "two certificates, without a visitor", func() bool { return strings.Count(s.logged(), "certificate obtained") == 2 })
	first := s.awaitPage("http", "play.test", s.http, nil)
	s.awaitPage("https", "xn--spl-ioa.test", s.https, nil)
	s.awaitPage("http", "127.0.0.1", s.http, nil)
	s.awaitReport("typo.test: the name is not in DNS")
	wait.Until(t, "a metric for the certificate", func() bool {
		metrics, _, _ := s.get("http://" + local(s.ops) + "/metrics")
		return strings.Contains(metrics, `limpet_certificate_expires_seconds{for="play.test"}`)
	})
	stop()
	s.start("--domain", "play.test")
	if !s.awaitPage("https", "play.test", s.https, nil).Equal(first) {
		t.Error("a restart has replaced the certificate")
	}
}

func TestHalfSavedAccountIsReplaced(t *testing.T) {
	t.Parallel()
	s := newACMEServer(t)
	s.ca = pebble.Start(t, pebble.Config{HTTPPort: s.http, TLSPort: s.https})
	stop := s.start("--domain", "first.test")
	s.awaitPage("https", "first.test", s.https, nil)
	stop()
	removed := 0
	s.must(filepath.WalkDir(s.data, func(path string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Base(path) != "default.key" {
			return err
		}
		removed++
		return os.Remove(path)
	}))
	if removed != 1 {
		t.Fatalf("found %d account keys, want 1", removed)
	}
	s.start("--domain", "second.test")
	s.awaitPage("https", "second.test", s.https, nil)
}

func TestCertificatesAreRenewedWhilePlayersStay(t *testing.T) {
	const validity = 6 * time.Second
	was := renewalCheckInterval
	t.Cleanup(func() { renewalCheckInterval = was }) // after the gateway has stopped
	renewalCheckInterval = 200 * time.Millisecond
	s := newACMEServer(t)
	s.ca = pebble.Start(t, pebble.Config{HTTPPort: s.http, TLSPort: s.https, Validity: validity})
	stop := s.start("--domain", "renew.test", "--listen-http", "off")
	var player *websocket.Conn
	wait.For(t, "a player connects", func() (err error) {
		d := websocket.Dialer{NetDialContext: dial, TLSClientConfig: &tls.Config{RootCAs: s.ca.Roots()}, Subprotocols: []string{wire.Subprotocol}}
		player, _, err = d.Dial(fmt.Sprintf("wss://renew.test:%d/", s.https), nil)
		return err
	})
	defer func() { s.must(player.Close()) }()
	s.must(player.WriteMessage(websocket.BinaryMessage, wire.Hello{Minor: wire.Minor, Instance: wire.Instance{1}}.Append(nil)))
	s.awaitPage("https", "renew.test", s.https, player.NetConn().(*tls.Conn).ConnectionState().PeerCertificates[0])
	pong := errors.New("pong")
	player.SetPongHandler(func(string) error { return pong })
	err := player.WriteMessage(websocket.PingMessage, nil)
	for err == nil {
		_, _, err = player.ReadMessage()
	}
	if err != pong {
		t.Errorf("the player's connection after the renewal: %v", err)
	}

	stop()
	expired := time.Now().Add(validity)
	wait.Until(t, "the stored certificate expires", func() bool { return time.Since(expired) > time.Second })
	renewalCheckInterval = time.Hour
	s.start("--domain", "renew.test", "--listen-http", "off")
	wait.For(t, "a new certificate", func() error { // on a slow machine it too may have expired, so it is not verified
		conn, err := tls.Dial("tcp", local(s.https), &tls.Config{ServerName: "renew.test", InsecureSkipVerify: true})
		if err != nil {
			return err
		}
		if end := conn.ConnectionState().PeerCertificates[0].NotAfter; !end.After(expired) {
			err = fmt.Errorf("the certificate expired at %v", end)
		}
		return errors.Join(err, conn.Close())
	})
}

func TestBlockedPortsAreReported(t *testing.T) {
	t.Parallel()
	s := newACMEServer(t)
	s.ca = pebble.Start(t, pebble.Config{HTTPPort: pebble.FreePort(t), TLSPort: pebble.FreePort(t)})
	s.start("--domain", "blocked.test")
	// The challenges come in any order, and Pebble calls every failed TLS connection "unauthorized". So the advice varies.
	s.awaitReport("blocked.test: ")
	// The gateway may have other reasons too, such as bans that it has not loaded yet.
	var readiness struct{ Reasons map[string]string }
	body, _, err := s.get("http://" + local(s.ops) + "/readyz")
	if err != nil || json.Unmarshal([]byte(body), &readiness) != nil || !strings.HasPrefix(readiness.Reasons["certificate"], "blocked.test") {
		t.Errorf("ready without a certificate: %s %v", body, err)
	}
}

func TestAnotherServerIsReported(t *testing.T) {
	t.Parallel()
	s, plain, secure := newACMEServer(t), httptest.NewServer(http.NotFoundHandler()), httptest.NewTLSServer(http.NotFoundHandler())
	defer plain.Close()
	defer secure.Close()
	s.ca = pebble.Start(t, pebble.Config{HTTPPort: plain.Listener.Addr().(*net.TCPAddr).Port, TLSPort: secure.Listener.Addr().(*net.TCPAddr).Port})
	s.start("--domain", "parked.test")
	s.awaitReport("parked.test: another server responds for this name")
}

func TestPortInUseIsReported(t *testing.T) {
	t.Parallel()
	s := newACMEServer(t)
	s.ca = pebble.Start(t, pebble.Config{HTTPPort: pebble.FreePort(t), TLSPort: s.https})
	other, err := net.Listen("tcp", local(s.http))
	s.must(err)
	s.start("--domain", "busy.test")
	s.awaitReport("address already in use: stop the program that uses the port")
	s.awaitPage("https", "busy.test", s.https, nil)
	s.must(other.Close())
	s.awaitPage("http", "busy.test", s.http, nil)
}

// Pebble has no rate limits, so a proxy in front of it rejects the orders.
func TestRateLimitIsReported(t *testing.T) {
	t.Parallel()
	s := newACMEServer(t)
	s.ca = pebble.Start(t, pebble.Config{HTTPPort: s.http, TLSPort: s.https})
	target, err := url.Parse(s.ca.Directory)
	s.must(err)
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "https", Host: target.Host})
	limiter := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/order-plz" {
			proxy.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusTooManyRequests)
		_, _ = io.WriteString(w, `{"type": "urn:ietf:params:acme:error:rateLimited", "status": 429, "detail": "retry after Monday"}`)
	}))
	defer limiter.Close()
	proxy.Transport = limiter.Client().Transport
	s.start("--domain", "limited.test", "--acme-directory", limiter.URL+target.Path) // with Pebble's certificate
	s.awaitReport("limited.test: the certificate authority's rate limit is reached")
	s.awaitReport("retry after Monday")
}

func TestRestartsRetryAtTheStagingServer(t *testing.T) {
	t.Parallel()
	s := newACMEServer(t)
	s.ca = pebble.Start(t, pebble.Config{HTTPPort: s.http, TLSPort: s.https})
	staging := pebble.Start(t, pebble.Config{HTTPPort: s.http, TLSPort: s.https})
	var orders atomic.Int32
	target, err := url.Parse(s.ca.Directory)
	s.must(err)
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "https", Host: target.Host})
	counter := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/order-plz" {
			orders.Add(1)
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(counter.Close)
	proxy.Transport = counter.Client().Transport
	flags := []string{"--domain", "late.test", "--acme-directory", counter.URL + target.Path, "--acme-staging", staging.Directory}
	for start := 1; start <= 3; start++ { // on other ports, as if behind a firewall
		stop := s.start(append(flags, "--listen", local(pebble.FreePort(t)), "--listen-http", local(pebble.FreePort(t)))...)
		wait.Until(t, "the validation fails", func() bool { return strings.Count(s.logged(), "cannot obtain") >= start })
		stop()
	}
	if n := orders.Load(); n != 2 {
		t.Errorf("three starts made %d orders at the real authority, want one for each type of challenge", n)
	}
	s.start(flags...)
	s.awaitPage("https", "late.test", s.https, nil)
}

func TestCertificateForAnAddress(t *testing.T) {
	t.Parallel()
	for _, open := range []string{"http", "tls"} {
		s := newACMEServer(t)
		cfg := pebble.Config{HTTPPort: s.http, TLSPort: pebble.FreePort(t)}
		if open == "tls" {
			cfg = pebble.Config{HTTPPort: pebble.FreePort(t), TLSPort: s.https}
		}
		s.ca = pebble.Start(t, cfg)
		s.start("--domain", "named.test,127.0.0.1")
		s.awaitPage("http", "127.0.0.1", s.http, nil)
		s.awaitPage("https", "named.test", s.https, nil)
	}
}

func TestAccountBindingAndProfile(t *testing.T) {
	t.Parallel()
	s, key, file := newACMEServer(t), strings.Repeat("k3y_", 16), filepath.Join(t.TempDir(), "eab")
	s.must(os.WriteFile(file, []byte("kid-1 "+key+"\n"), 0o600))
	s.ca = pebble.Start(t, pebble.Config{HTTPPort: s.http, TLSPort: s.https, Bindings: map[string]string{"kid-1": key}})
	stop := s.start("--domain", "bound.test")
	s.awaitReport("set --acme-eab-file")
	stop()
	stop = s.start("--domain", "bound.test", "--acme-eab-file", file, "--acme-profile", "nonsense")
	s.awaitReport("unknown profile name 'nonsense'")
	stop()
	s.start("--domain", "bound.test", "--acme-eab-file", file)
	s.awaitPage("https", "bound.test", s.https, nil)
}
