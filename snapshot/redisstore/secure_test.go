//go:build integration

package redisstore

import (
	"crypto/tls"
	"errors"
	"net"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/cluster/certs"
	"github.com/limpet-games/limpet/snapshot/storetest"
	"github.com/limpet-games/limpet/test/support/wait"
)

// pki is a private CA with a certificate for a server and one for a client.
type pki struct{ dir string }

func (p pki) file(name string) string { return filepath.Join(p.dir, name+".pem") }

func newPKI(t *testing.T, hosts ...string) pki {
	t.Helper()
	p := pki{t.TempDir()}
	ca, err := certs.NewAuthority("test", time.Now(), time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	if err := ca.Write(p.file("ca"), p.file("ca-key")); err != nil {
		t.Fatal(err)
	}
	if err := ca.IssueServer(hosts, time.Now(), time.Hour, p.file("server"), p.file("server-key")); err != nil {
		t.Fatal(err)
	}
	if err := ca.IssueNode(certs.Name{Cluster: "test", Role: "host", Node: "h"}, time.Now(), time.Hour, p.file("client"), p.file("client-key")); err != nil {
		t.Fatal(err)
	}
	return p
}

// settings are a client's, with its certificate or without.
func (p pki) settings(t *testing.T, client string) func() *tls.Config {
	t.Helper()
	key := ""
	if client != "" {
		client, key = p.file(client), p.file(client+"-key")
	}
	c, err := certs.Client(p.file("ca"), client, key, certs.Watch{Log: zerolog.Nop(), What: "redis"})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// startSecure starts a server that speaks TLS at addr.
func startSecure(t *testing.T, p pki, args ...string) (addr string) {
	t.Helper()
	port := freePort(t)
	storetest.StartRedis(t, append([]string{"--tls-port", port, "--tls-cert-file", p.file("server"), "--tls-key-file", p.file("server-key"),
		"--tls-ca-cert-file", p.file("ca"), "--appendonly", "yes"}, args...)...)
	return net.JoinHostPort("127.0.0.1", port)
}

func TestPrivateCAAndClientCertificate(t *testing.T) {
	p, other := newPKI(t, "127.0.0.1"), newPKI(t, "127.0.0.1")
	addr := startSecure(t, p)
	for name, c := range map[string]struct {
		settings func() *tls.Config
		refused  string
	}{
		"both":                     {p.settings(t, "client"), ""},
		"without a certificate":    {p.settings(t, ""), "--redis-cert"},
		"another CA's certificate": {p.settingsWith(t, other), "--redis-cert"},
		"the system's CAs":         {nil, "--redis-ca"},
		"another CA":               {other.settings(t, "client"), "--redis-ca"},
	} {
		wait.For(t, name, func() error { // a handshake has a second, which a stalled machine misses
			s, _, err := Open(wait.Context(t), "rediss://"+addr, Config{Prefix: prefixOf(t), TLS: c.settings})
			if err == nil {
				if c.refused != "" {
					t.Errorf("%s: accepted, want a refusal with %q", name, c.refused)
				}
				made(t, s, "k/a", 7)
				return s.Shut()
			}
			if c.refused != "" && strings.Contains(err.Error(), c.refused) {
				return nil
			}
			return err
		})
	}
	if _, err := New("redis://"+addr, Config{TLS: p.settings(t, "client")}); err == nil || !strings.Contains(err.Error(), "rediss://") {
		t.Errorf("certificates without TLS: %v", err)
	}
}

// settingsWith trusts p's CA and shows a certificate of another's.
func (p pki) settingsWith(t *testing.T, other pki) func() *tls.Config {
	mine, theirs := p.settings(t, "")(), other.settings(t, "client")()
	mine.Certificates = theirs.Certificates
	return func() *tls.Config { return mine }
}

// A Cluster and Sentinels name servers by their addresses, which a certificate for
// a name lacks.
func TestCertificateOfANameThatTheURLHas(t *testing.T) {
	p := newPKI(t, "redis.example")
	addr := startSecure(t, p)
	for named, good := range map[string]bool{"127.0.0.1": false, "redis.example": true, "other.example": false} {
		d := &dialer{settings: p.settings(t, "client"), hosts: []string{named}}
		var conn net.Conn
		var err error
		wait.Until(t, "a handshake within its second", func() bool {
			conn, err = d.dial(wait.Context(t), "tcp", addr)
			timeout, ok := errors.AsType[net.Error](err)
			return !ok || !timeout.Timeout()
		})
		if (err == nil) != good {
			t.Errorf("%s: %v", named, err)
		}
		if err == nil {
			conn.Close()
		}
	}
}
