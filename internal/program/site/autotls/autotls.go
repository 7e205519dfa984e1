// Package autotls obtains and renews certificates with ACME, using CertMagic, and redirects from HTTP to HTTPS.
package autotls

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/caddyserver/certmagic"
	"github.com/mholt/acmez/v3/acme"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"
	"golang.org/x/net/idna"

	"github.com/limpet-games/limpet/internal/base/cluster/certs"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
)

// LetsEncrypt is the directory of Let's Encrypt.
const LetsEncrypt = certmagic.LetsEncryptProductionCA

// restartBackoff paces the attempts after CertMagic, which retries most failures itself, has given up.
var restartBackoff = retry.Backoff{Initial: 2 * time.Minute, Max: time.Hour, Jitter: 0.5}

// Config configures a Manager.
type Config struct {
	Domains   []string       // results of ParseDomain; the first is for clients that name none of them
	Data      string         // directory for the account and the certificates
	Directory string         // URL of the certificate authority's ACME directory
	Roots     *x509.CertPool // verify Directory; nil means the system's
	Email     string         // may be empty
	Profile   string         // of the certificates; if empty, the authority's default, or what it needs for an IP address
	Binding   *acme.EAB      // to an account at the authority; may be nil
	Staging   string         // directory for retries; if empty, Let's Encrypt's if that is the authority

	// Where this process listens, and responds to challenges. Port 0 turns HTTP challenges off.
	HTTPS    netip.AddrPort
	HTTPPort int

	CheckEvery time.Duration // interval of the checks for renewal
	Log        zerolog.Logger
	Metrics    prometheus.Registerer
}

// Manager keeps a certificate for each domain. It is safe for concurrent use.
type Manager struct {
	cfg    Config
	cache  *certmagic.Cache
	magic  *certmagic.Config
	issuer *certmagic.ACMEIssuer

	mu       sync.Mutex
	failures map[string]failure // by domain; guarded by mu
}

// failure is the last failed attempt to obtain a certificate.
type failure struct {
	err       error
	replacing *x509.Certificate // nil for the first
}

// ParseDomain returns a domain name in lower-case ASCII, or an IP address in canonical form.
func ParseDomain(s string) (string, error) {
	if ip, err := netip.ParseAddr(s); err == nil && ip.Zone() == "" && !ip.IsUnspecified() {
		return ip.Unmap().String(), nil
	}
	name, err := idna.Lookup.ToASCII(strings.TrimSuffix(s, "."))
	if _, notIP := netip.ParseAddr(name); err != nil || notIP == nil || !strings.Contains(name, ".") ||
		slices.Contains(strings.Split(name, "."), "") {
		return "", fmt.Errorf("%q: want a domain name such as play.example or an IP address, without a scheme, port or wildcard", s)
	}
	return name, nil
}

// IsIP reports whether a result of ParseDomain is an IP address.
func IsIP(domain string) bool { return net.ParseIP(domain) != nil }

// profile returns the ACME profile to ask for. Let's Encrypt certifies IP addresses only for six days.
func (cfg Config) profile() string {
	if cfg.Profile == "" && strings.Contains(cfg.Directory, ".api.letsencrypt.org/") && slices.ContainsFunc(cfg.Domains, IsIP) {
		return "shortlived"
	}
	return cfg.Profile
}

// New returns a manager without certificates. The caller must call Close.
func New(cfg Config) *Manager {
	m := &Manager{cfg: cfg, failures: map[string]failure{}}
	log, configured := newLogger(cfg.Log), make(chan struct{})
	defer close(configured)
	m.cache = certmagic.NewCache(certmagic.CacheOptions{
		GetConfigForCert:   func(certmagic.Certificate) (*certmagic.Config, error) { <-configured; return m.magic, nil },
		RenewCheckInterval: cfg.CheckEvery, Logger: log,
	})
	m.magic = certmagic.New(m.cache, certmagic.Config{Storage: storage{&certmagic.FileStorage{Path: cfg.Data}}, OnEvent: m.onEvent, Logger: log})
	// CertMagic tries to listen on these ports, finds them in use, and leaves the challenges to us.
	template := certmagic.ACMEIssuer{
		CA: cfg.Directory, TrustedRoots: cfg.Roots, Email: cfg.Email, Agreed: true, Logger: log,
		TestCA: cfg.Staging, Profile: cfg.profile(), ExternalAccount: cfg.Binding,
		AltTLSALPNPort: int(cfg.HTTPS.Port()), AltHTTPPort: cfg.HTTPPort, DisableHTTPChallenge: cfg.HTTPPort == 0,
	}
	if a := cfg.HTTPS.Addr(); !a.IsUnspecified() {
		template.ListenHost = a.String()
	}
	m.issuer = certmagic.NewACMEIssuer(m.magic, template)
	m.magic.Issuers = []certmagic.Issuer{m.issuer}
	return m
}

// Close stops the renewals.
func (m *Manager) Close() { m.cache.Stop() }

// Run loads or obtains the certificates, and returns when ctx is done.
func (m *Manager) Run(ctx context.Context) error {
	var all sync.WaitGroup
	for _, domain := range m.cfg.Domains {
		all.Go(func() {
			for range restartBackoff.Attempts(ctx) {
				err := m.load(ctx, domain)
				if err == nil {
					certs.ReportValidity(m.cfg.Metrics, domain, func() *x509.Certificate { return m.leaf(domain) })
					return
				}
				if ctx.Err() == nil {
					m.failed(domain, err)
				}
			}
		})
	}
	all.Wait()
	<-ctx.Done()
	return nil
}

// load puts a domain's certificate into the cache, which renews it from then on.
func (m *Manager) load(ctx context.Context, domain string) error {
	// The "Async" methods block too. They retry, and never prompt.
	if err := m.magic.ObtainCertAsync(ctx, domain); err != nil { // unless one is stored
		return err
	}
	cert, err := m.magic.CacheManagedCertificate(ctx, domain)
	if err != nil {
		return fmt.Errorf("read it from %s (to replace it, delete its directory there): %w", m.cfg.Data, err)
	}
	if !cert.Expired() {
		return nil
	}
	m.cache.Remove([]string{cert.Hash()})
	if err := m.magic.RenewCertAsync(ctx, domain, false); err != nil {
		return err
	}
	_, err = m.magic.CacheManagedCertificate(ctx, domain)
	return err
}

func (m *Manager) onEvent(ctx context.Context, event string, data map[string]any) error {
	domain, _ := data["identifier"].(string)
	switch err, _ := data["error"].(error); {
	case event == "cert_obtaining":
		m.spareLimit(ctx, domain)
	case event == "cert_obtained":
		m.cfg.Log.Info().Str("domain", domain).Msg("certificate obtained")
	case event == "cert_failed" && err != nil && !errors.Is(err, context.Canceled):
		m.noteRejection(ctx, domain, err)
		m.failed(domain, err)
	}
	return nil
}

func (m *Manager) failed(domain string, cause error) {
	f := failure{explain(domain, cause), m.leaf(domain)}
	m.cfg.Log.Error().Err(f.err).Msg("cannot obtain a certificate; retrying later")
	m.mu.Lock()
	defer m.mu.Unlock()
	m.failures[domain] = f
}

// leaf returns a domain's current certificate, or nil.
func (m *Manager) leaf(domain string) (newest *x509.Certificate) {
	for _, c := range m.cache.AllMatchingCertificates(domain) {
		if newest == nil || c.Leaf.NotAfter.After(newest.NotAfter) {
			newest = c.Leaf
		}
	}
	return newest
}

// Problem returns why certificates cannot be obtained or renewed, or nil.
func (m *Manager) Problem() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	var texts []string
	for _, domain := range m.cfg.Domains {
		if f, ok := m.failures[domain]; ok && f.replacing.Equal(m.leaf(domain)) {
			texts = append(texts, f.err.Error())
		}
	}
	if texts == nil {
		return nil
	}
	return errors.New(strings.Join(texts, "; "))
}

// Ready returns an error unless some domain has a valid certificate.
func (m *Manager) Ready() error {
	for _, domain := range m.cfg.Domains {
		if c := m.leaf(domain); c != nil && time.Now().Before(c.NotAfter) {
			return nil
		}
	}
	if err := m.Problem(); err != nil {
		return err
	}
	return errors.New("waiting for a certificate for " + strings.Join(m.cfg.Domains, ", "))
}

const challengeProtocol = "acme-tls/1"

// TLSConfig returns a configuration that presents the certificates, and responds to TLS-ALPN challenges.
func (m *Manager) TLSConfig() *tls.Config {
	c := certs.ServerWith(func(original *tls.ClientHelloInfo) (*tls.Certificate, error) {
		hello := *original
		hello.Conn = noAddresses{}
		switch at := slices.IndexFunc(m.cfg.Domains, IsIP); {
		case hello.ServerName == "" && at >= 0: // clients do not send an address as the name
			hello.ServerName = m.cfg.Domains[at]
		case !slices.Equal(hello.SupportedProtos, []string{challengeProtocol}): // which has a name in .arpa for an address
			hello.ServerName = m.domainFor(hello.ServerName)
		}
		if IsIP(hello.ServerName) { // CertMagic rejects an IPv6 address as a name, but finds it as the local address
			hello.ServerName, hello.Conn = "", noAddresses{local: net.ParseIP(hello.ServerName)}
		}
		return m.magic.GetCertificate(&hello)
	})
	c.NextProtos = append(c.NextProtos, challengeProtocol)
	return c
}

// domainFor returns name if it is one of the domains, and otherwise the first.
func (m *Manager) domainFor(name string) string {
	return m.cfg.Domains[max(0, slices.Index(m.cfg.Domains, strings.ToLower(strings.TrimSuffix(name, "."))))]
}

// noAddresses replaces a handshake's connection. CertMagic logs its addresses, which a gateway's connection lacks.
type noAddresses struct {
	net.Conn
	local net.IP
}

func (c noAddresses) LocalAddr() net.Addr { return &net.TCPAddr{IP: c.local} }
func (noAddresses) RemoteAddr() net.Addr  { return &net.TCPAddr{} }

// HTTPHandler responds to HTTP challenges, and redirects other requests to one of the domains.
func (m *Manager) HTTPHandler() http.Handler {
	return m.issuer.HTTPChallengeHandler(Redirect(m.cfg.HTTPS.Port(), m.domainFor))
}
