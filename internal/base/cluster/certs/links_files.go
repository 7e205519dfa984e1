package certs

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"time"
)

// FromFiles returns the identity of a process whose certificate is signed by a private CA. The certificate must name
// self. Changed files are reloaded. caFile may hold several CAs during a rotation.
func FromFiles(self Name, caFile, certFile, keyFile string, w Watch) (*Links, error) {
	type identity struct {
		own   *tls.Certificate
		roots *x509.CertPool
	}
	f, err := newWatched(w, []string{caFile, certFile, keyFile}, func() (id identity, good validity, err error) {
		cas, err := readCerts(caFile)
		if err != nil {
			return id, good, err
		}
		id.roots = x509.NewCertPool()
		for _, c := range cas {
			id.roots.AddCert(c)
		}
		if id.own, err = readPair(certFile, keyFile); err != nil {
			return id, good, err
		}
		n, err := verify(chainOf(id.own), id.roots, time.Now(), self.Cluster)
		if err != nil {
			return id, good, fmt.Errorf("%s: %w", certFile, err)
		}
		if n != self {
			return id, good, fmt.Errorf("%s belongs to %s, but this process is %s", certFile, n, self)
		}
		return id, validityOf(id.own.Leaf), nil
	})
	if err != nil {
		return nil, err
	}
	return &Links{self, func() (*tls.Certificate, *x509.CertPool, time.Time, error) {
		now := time.Now()
		id := f.get(now)
		return id.own, id.roots, now, nil
	}}, nil
}

func chainOf(p *tls.Certificate) []*x509.Certificate {
	chain := []*x509.Certificate{p.Leaf}
	for _, der := range p.Certificate[1:] {
		if c, err := x509.ParseCertificate(der); err == nil {
			chain = append(chain, c)
		}
	}
	return chain
}
