package certs

import (
	"bytes"
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"net/url"
	"sync"
	"time"
)

// Certificates derived from keys are always valid: they prove that their holder has the secret, regardless of its
// clock.
var (
	keyCertFrom = time.Unix(0, 0).UTC()
	keyCertAt   = time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)
	keyCertTo   = time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC)
)

// FromKeys returns the identity of a process that has the cluster secret. It signs its own certificate with a CA
// derived from the first key, and accepts certificates signed by the CA of any key. keys is called for each link, which
// allows key rotation one process at a time.
func FromKeys(self Name, keys func() [][]byte) (*Links, error) {
	s := &keyIdentity{self: self}
	l := &Links{self, func() (*tls.Certificate, *x509.CertPool, time.Time, error) {
		own, roots, err := s.at(keys())
		return own, roots, keyCertAt, err
	}}
	_, err := l.config()
	return l, err
}

// keyIdentity derives certificates from keys, and caches them until the keys change.
type keyIdentity struct {
	self Name

	mu    sync.Mutex
	keys  [][]byte // guarded by mu, like the fields below
	own   *tls.Certificate
	roots *x509.CertPool
}

func (s *keyIdentity) at(keys [][]byte) (*tls.Certificate, *x509.CertPool, error) {
	if len(keys) == 0 {
		return nil, nil, errors.New("no key for links")
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	same := len(keys) == len(s.keys)
	for i := 0; same && i < len(keys); i++ {
		same = bytes.Equal(keys[i], s.keys[i])
	}
	if same {
		return s.own, s.roots, nil
	}
	roots := x509.NewCertPool()
	var own *tls.Certificate
	for i, k := range keys {
		ca, err := deriveCA(k)
		if err != nil {
			return nil, nil, err
		}
		roots.AddCert(ca.cert)
		if i == 0 {
			if own, err = ca.certify(s.self); err != nil {
				return nil, nil, err
			}
		}
	}
	s.keys = nil
	for _, k := range keys {
		s.keys = append(s.keys, bytes.Clone(k))
	}
	s.own, s.roots = own, roots
	return own, roots, nil
}

// deriveCA returns the CA of a key, which is the same in every process.
func deriveCA(key []byte) (*Authority, error) {
	seed, err := hkdf.Key(sha256.New, key, nil, "limpet v1 link CA", ed25519.SeedSize)
	if err != nil {
		return nil, fmt.Errorf("derive CA: %w", err)
	}
	return newAuthority("Limpet CA of a shared key", ed25519.NewKeyFromSeed(seed), keyCertFrom, keyCertTo)
}

// certify creates a process's certificate, which is kept only in memory.
func (a *Authority) certify(n Name) (*tls.Certificate, error) {
	pub, key, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("generate key: %w", err)
	}
	der, err := a.sign(&x509.Certificate{
		Subject: pkix.Name{CommonName: n.Role + " " + n.Node}, URIs: []*url.URL{n.URI()},
		NotBefore: keyCertFrom, NotAfter: keyCertTo,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}, pub)
	if err != nil {
		return nil, err
	}
	return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, nil
}
