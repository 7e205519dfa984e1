// Package pebble runs Pebble, the ACME test server of Let's Encrypt, with a DNS server of its own. Both listen on
// 127.0.0.1. It needs the program pebble, from Debian's package of that name.
package pebble

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/limpet-games/limpet/test/support/wait"
)

// Config configures Pebble.
type Config struct {
	HTTPPort, TLSPort int           // to which it connects for challenges
	Validity          time.Duration // of certificates; 0 means years
	// Addresses has the IPv4 addresses of names, which must be on this machine; "" means that a name does not exist. All
	// other names resolve to 127.0.0.1.
	Addresses map[string]string
	Bindings  map[string]string // HMAC keys by ID; if there are any, an account needs one
}

// Pebble is a running certificate authority.
type Pebble struct {
	Directory string // URL
	CAFile    string // verifies the directory's HTTPS
	RootFile  string // verifies the certificates that Pebble issues

	roots *x509.CertPool
}

// Flags returns the flags with which a gateway uses p.
func (p *Pebble) Flags() []string {
	return []string{"--acme-directory", p.Directory, "--acme-ca", p.CAFile}
}

// Roots returns the certificates in RootFile.
func (p *Pebble) Roots() *x509.CertPool { return p.roots }

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Start runs Pebble until the test ends.
func Start(t testing.TB, cfg Config) *Pebble {
	t.Helper()
	dir := t.TempDir()
	p := &Pebble{CAFile: filepath.Join(dir, "ca.pem"), RootFile: filepath.Join(dir, "root.pem"), roots: x509.NewCertPool()}
	keyFile, configFile := filepath.Join(dir, "key.pem"), filepath.Join(dir, "pebble.json")

	// Pebble borrows the certificate of package httptest, which is valid for 127.0.0.1.
	lender := httptest.NewTLSServer(nil)
	defer lender.Close()
	writePair(t, lender.TLS.Certificates[0], p.CAFile, keyFile)

	listen, management := fmt.Sprint("127.0.0.1:", FreePort(t)), fmt.Sprint("127.0.0.1:", FreePort(t))
	p.Directory = "https://" + listen + "/dir"
	settings, err := json.Marshal(map[string]any{"pebble": map[string]any{
		"listenAddress": listen, "managementListenAddress": management, "certificate": p.CAFile, "privateKey": keyFile,
		"httpPort": cfg.HTTPPort, "tlsPort": cfg.TLSPort, "certificateValidityPeriod": int(cfg.Validity.Seconds()),
		"externalAccountBindingRequired": len(cfg.Bindings) > 0, "externalAccountMACKeys": cfg.Bindings,
	}})
	must(t, errors.Join(err, os.WriteFile(configFile, settings, 0o600)))

	var log strings.Builder
	cmd := exec.Command("pebble", "-config", configFile, "-dnsserver", serveDNS(t, cfg.Addresses))
	cmd.Env = []string{"PEBBLE_VA_NOSLEEP=1", "PEBBLE_WFE_NONCEREJECT=0", "PEBBLE_AUTHZREUSE=0"}
	cmd.Stdout, cmd.Stderr = &log, &log
	must(t, cmd.Start())
	t.Cleanup(func() {
		if err := errors.Join(cmd.Process.Kill(), cmd.Wait()); t.Failed() {
			t.Logf("pebble: %v\n%s", err, log.String()[max(0, log.Len()-4000):])
		}
	})
	var root []byte
	wait.For(t, "Pebble responds", func() error {
		if _, err = get(lender.Client(), p.Directory); err == nil {
			root, err = get(lender.Client(), "https://"+management+"/roots/0")
		}
		return err
	})
	if !p.roots.AppendCertsFromPEM(root) {
		t.Fatalf("Pebble's root is %q", root)
	}
	must(t, os.WriteFile(p.RootFile, root, 0o644))
	return p
}

func get(c *http.Client, url string) ([]byte, error) {
	resp, err := c.Get(url)
	if err != nil {
		return nil, err
	}
	body, err := io.ReadAll(resp.Body)
	return body, errors.Join(err, resp.Body.Close())
}

func writePair(t testing.TB, pair tls.Certificate, certFile, keyFile string) {
	key, err := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
	must(t, err)
	must(t, os.WriteFile(certFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: pair.Certificate[0]}), 0o644))
	must(t, os.WriteFile(keyFile, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), 0o600))
}

// serveDNS runs a DNS server until the test ends, and returns its address.
func serveDNS(t testing.TB, addresses map[string]string) string {
	handler := dns.HandlerFunc(func(w dns.ResponseWriter, q *dns.Msg) {
		reply := new(dns.Msg).SetReply(q)
		name := q.Question[0].Name
		ip, listed := addresses[strings.TrimSuffix(name, ".")]
		if !listed {
			ip = "127.0.0.1"
		}
		if ip == "" {
			reply.Rcode = dns.RcodeNameError
		} else if q.Question[0].Qtype == dns.TypeA {
			reply.Answer = []dns.RR{&dns.A{Hdr: dns.RR_Header{Name: name, Rrtype: dns.TypeA, Class: dns.ClassINET}, A: net.ParseIP(ip)}}
		}
		_ = w.WriteMsg(reply) // Pebble reports a missing reply
	})
	addr := fmt.Sprint("127.0.0.1:", FreePort(t))
	for _, network := range []string{"udp", "tcp"} { // Pebble's versions differ
		started := make(chan error, 2)
		server := &dns.Server{Addr: addr, Net: network, Handler: handler, NotifyStartedFunc: func() { started <- nil }}
		go func() { started <- server.ListenAndServe() }()
		must(t, <-started)
		t.Cleanup(func() { must(t, server.Shutdown()) })
	}
	return addr
}
