package gateway

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/gateway/internal/socket/handshakes"
	"github.com/limpet-games/limpet/internal/base/cluster/certs"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

// authority signs certificates for 127.0.0.1 in a directory.
type authority struct {
	t   testing.TB
	ca  *certs.Authority
	dir string
}

func newAuthority(t testing.TB) *authority {
	t.Helper()
	ca, err := certs.NewAuthority("test", time.Now(), time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	a := &authority{t, ca, t.TempDir()}
	if err := ca.Write(a.path("ca.pem"), a.path("ca-key.pem")); err != nil {
		t.Fatal(err)
	}
	a.issue("edge")
	return a
}

func (a *authority) path(name string) string { return filepath.Join(a.dir, name) }

// issue writes a pair under a name.
func (a *authority) issue(name string) {
	a.t.Helper()
	if err := a.ca.IssueServer([]string{"127.0.0.1"}, time.Now(), time.Hour, a.path(name+".pem"), a.path(name+"-key.pem")); err != nil {
		a.t.Fatal(err)
	}
}

func (a *authority) pool() *x509.CertPool {
	a.t.Helper()
	raw, err := os.ReadFile(a.path("ca.pem"))
	if err != nil {
		a.t.Fatal(err)
	}
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(raw)
	return pool
}

func startTLS(t testing.TB, a *authority, change ...func(*Config)) *node {
	t.Helper()
	cfg, err := certs.Server(a.path("edge.pem"), a.path("edge-key.pem"), certs.Watch{Log: zerolog.New(os.Stderr), What: "players"})
	if err != nil {
		t.Fatal(err)
	}
	n := start(t, append(change, func(c *Config) { c.TLS = cfg })...)
	n.url = "wss://" + n.addr + "/"
	return n
}

func (n *node) dialTLS(pool *x509.CertPool, header http.Header) (*player, error) {
	d := n.dialer()
	d.TLSClientConfig = &tls.Config{RootCAs: pool}
	ws, _, err := d.Dial(n.url, header)
	if err != nil {
		return nil, err
	}
	n.t.Cleanup(func() { ws.Close() })
	return &player{n.t, ws}, nil
}

// handshakeTLS opens a connection and makes the handshake of TLS alone.
func (n *node) handshakeTLS(cfg *tls.Config) (*tls.Conn, error) {
	cfg.ServerName = "127.0.0.1"
	c := tls.Client(n.dialTCP(), cfg)
	return c, c.Handshake()
}

// connectTLS is a member of a room at a host.
func (n *node) connectTLS(a *authority) (*player, wire.Joined, attachment) {
	n.t.Helper()
	h := startHost(n.t, "h1#1")
	n.dir.put(h.at(room, 5))
	p, err := n.dialTLS(a.pool(), nil)
	if err != nil {
		n.t.Fatal(err)
	}
	p.send(wire.Hello{Minor: wire.Minor, Instance: wire.Instance{1}, Agent: "test"})
	p.next(wire.TypeWelcome)
	j, at := p.join(h, 5)
	return p, j, at
}

// TestPlayersOverTLS: messages of all sizes arrive whole and in order, also
// those longer than what is sealed at a time.
func TestPlayersOverTLS(t *testing.T) {
	socketTest(t, func(t testing.TB) {
		a := newAuthority(t)
		p, j, at := startTLS(t, a).connectTLS(a)
		want := [][]byte{{}, {1}, bytes.Repeat([]byte{2}, 20<<10), bytes.Repeat([]byte{3}, wire.MaxPayload), {4}}
		for i, payload := range want {
			at.say(5, wire.Seq(i+1), string(payload))
		}
		for i := range want {
			if f := p.nextMessage(wire.Seq(i + 1)); !bytes.Equal(f.Payload, want[i]) {
				t.Fatalf("message %d has %d bytes", i+1, len(f.Payload))
			}
		}
		p.send(input{Handle: j.Handle, N: 1, Payload: bytes.Repeat([]byte{9}, 10<<10)})
		if got := at.host.next(peer.KindInput); len(got.body) < 10<<10 {
			t.Errorf("input of %d bytes", len(got.body))
		}
	})
}

func TestCertificatesChangeUnderway(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		a := newAuthority(t)
		n := startTLS(t, a)
		serial := func() string {
			t.Helper()
			c, err := n.handshakeTLS(&tls.Config{RootCAs: a.pool()})
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			return c.ConnectionState().PeerCertificates[0].SerialNumber.String()
		}
		first := serial()
		a.issue("next")
		for _, f := range []string{"-key.pem", ".pem"} { // for a moment, key and certificate don't fit
			if err := os.Rename(a.path("next"+f), a.path("edge"+f)); err != nil {
				t.Fatal(err)
			}
			serial()
		}
		until(t, "the new certificate shown", func() bool {
			time.Sleep(100 * time.Millisecond) // handshakes are expensive
			return serial() != first
		})
	})
}

func TestTLSOriginsAndVersions(t *testing.T) {
	socketTest(t, func(t testing.TB) {
		a := newAuthority(t)
		n := startTLS(t, a)
		for origin, ok := range map[string]bool{"https://" + n.addr: true, "http://" + n.addr: false, "https://127.0.0.1": false} {
			if _, err := n.dialTLS(a.pool(), http.Header{"Origin": {origin}}); (err == nil) != ok {
				t.Errorf("origin %s: %v", origin, err)
			}
		}
		if c, err := n.handshakeTLS(&tls.Config{RootCAs: a.pool(), MaxVersion: tls.VersionTLS11}); err == nil {
			c.Close()
			t.Error("TLS 1.1 is spoken")
		}
		c, err := n.handshakeTLS(&tls.Config{RootCAs: a.pool(), NextProtos: []string{"h2", "http/1.1"}})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if p := c.ConnectionState().NegotiatedProtocol; p != "http/1.1" {
			t.Errorf("protocol %q", p)
		}
		plain := n.dialTCP()
		write(t, plain, []byte("GET / HTTP/1.1\r\nHost: game\r\n\r\n"))
		answer, _ := io.ReadAll(plain)
		if bytes.HasPrefix(answer, []byte("HTTP/1.1 1")) || bytes.HasPrefix(answer, []byte("HTTP/1.1 2")) {
			t.Errorf("in the clear: %s", answer)
		}
	})
}

// TestSlowTLSHandshake: who does not finish it is cut like one who is slow with
// its headers.
func TestSlowTLSHandshake(t *testing.T) {
	socketTest(t, func(t testing.TB) {
		n := startTLS(t, newAuthority(t), func(c *Config) {
			if !virtual(t) {
				c.timeouts.header = 100 * time.Millisecond
			}
		})
		c := n.dialTCP()
		write(t, c, []byte{22, 3, 1})
		began := time.Now()
		if _, err := io.Copy(io.Discard, c); errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatal("it was not cut")
		}
		if took := time.Since(began); virtual(t) && took != headerTimeout {
			t.Errorf("held for %v, want %v", took, headerTimeout)
		}
	})
}

// TestTLSNonReader: a client that reads nothing is cut.
func TestTLSNonReader(t *testing.T) {
	socketTest(t, func(t testing.TB) {
		a := newAuthority(t)
		n := startTLS(t, a, limits(func(l *Limits) { l.WriteStall = 200 * time.Millisecond; l.SendBuffer = 16 << 10 }))
		_, _, at := n.connectTLS(a)
		seq := wire.Seq(0)
		until(t, "the slow client cut", func() bool {
			if seq < 1000 {
				seq++
				at.say(5, seq, string(make([]byte, 32<<10)))
			}
			return n.Connections() == 0
		})
	})
}

// TestRequestsOverTLS: the HTTP server answers what is no handshake, and a handshake behind it on the same connection.
func TestRequestsOverTLS(t *testing.T) {
	socketTest(t, func(t testing.TB) {
		a := newAuthority(t)
		n := startTLS(t, a)
		nc := n.dialTCP()
		heard := &bytes.Buffer{}
		c := tls.Client(&overheard{nc, heard}, &tls.Config{RootCAs: a.pool(), ServerName: "127.0.0.1", MaxVersion: tls.VersionTLS12})
		from := bufio.NewReader(c)
		for _, pieces := range [][]string{{"GET / HTTP/1.1\r\nHost: game\r\n\r\n"}, {"GET / HT", "TP/1.1\r\nHost: game\r\n\r\n"}, {handshakes.Good, "\r\n"}} {
			for _, p := range pieces {
				write(t, c, []byte(p))
			}
			resp, err := http.ReadResponse(from, nil)
			if err != nil {
				t.Fatal(err)
			}
			_, _ = io.Copy(io.Discard, resp.Body)
			if upgraded := resp.StatusCode == http.StatusSwitchingProtocols; upgraded != (pieces[0] == handshakes.Good) {
				t.Fatalf("%q: %s", pieces, resp.Status)
			}
		}
		write(t, c, clientFrame(0x88, nil))
		_, _ = io.Copy(io.Discard, from)
		const alert, length = 21, 31 // of TLS 1.2
		if b := heard.Bytes(); len(b) < length || b[len(b)-length] != alert {
			t.Error("the end of TLS was not sent")
		}
		_ = nc.Close()
		until(t, "it is gone", func() bool { return n.Connections() == 0 && n.counted() == 0 })
	})
}

// overheard is a connection that keeps what has been read.
type overheard struct {
	net.Conn
	heard *bytes.Buffer
}

func (o *overheard) Read(p []byte) (int, error) {
	n, err := o.Conn.Read(p)
	o.heard.Write(p[:n])
	return n, err
}
