package certs

import (
	"crypto/tls"
	"crypto/x509"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Server returns the TLS configuration of a listener for players or operators. Changed files are reloaded for new
// connections.
func Server(certFile, keyFile string, w Watch) (*tls.Config, error) {
	f, err := newWatched(w, []string{certFile, keyFile}, func() (*tls.Certificate, validity, error) {
		p, err := readPair(certFile, keyFile)
		if err != nil {
			return nil, validity{}, err
		}
		return p, validityOf(p.Leaf), nil
	})
	if err != nil {
		return nil, err
	}
	return ServerWith(func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return f.get(time.Now()), nil }), nil
}

// ServerWith is like Server, for certificates from another source.
func ServerWith(get func(*tls.ClientHelloInfo) (*tls.Certificate, error)) *tls.Config {
	c := &tls.Config{MinVersion: tls.VersionTLS12, NextProtos: []string{"http/1.1"}, GetCertificate: get}
	c.WrapSession = sealSession(c)
	return c
}

// ReportValidity registers the metrics of a certificate from another source. current may return nil.
func ReportValidity(metrics prometheus.Registerer, what string, current func() *x509.Certificate) {
	metrics.MustRegister(validityGauges(what, func() (v validity) {
		if c := current(); c != nil {
			v = validityOf(c)
		}
		return v
	})...)
}

// sealSession returns a tls.Config.WrapSession that issues no tickets for TLS 1.2, because an attacker who learned the
// secret could decrypt recordings of those sessions.
func sealSession(c *tls.Config) func(tls.ConnectionState, *tls.SessionState) ([]byte, error) {
	return func(cs tls.ConnectionState, s *tls.SessionState) ([]byte, error) {
		if cs.Version < tls.VersionTLS13 {
			return nil, nil
		}
		return c.EncryptTicket(cs, s)
	}
}
