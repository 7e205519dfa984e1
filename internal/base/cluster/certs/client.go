package certs

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"time"
)

// Client returns the TLS configuration for connections to an external server. It trusts the CAs in caFile, or the
// system's if caFile is empty, and presents the certificate in certFile, if set. Changed files are reloaded for new
// connections.
func Client(caFile, certFile, keyFile string, w Watch) (func() *tls.Config, error) {
	if (certFile == "") != (keyFile == "") {
		return nil, errors.New("a certificate and its key must be set together")
	}
	var paths []string
	for _, p := range []string{caFile, certFile, keyFile} {
		if p != "" {
			paths = append(paths, p)
		}
	}
	f, err := newWatched(w, paths, func() (c *tls.Config, good validity, err error) {
		c = &tls.Config{MinVersion: tls.VersionTLS12}
		if caFile != "" {
			cas, err := readCerts(caFile)
			if err != nil {
				return nil, good, err
			}
			c.RootCAs = x509.NewCertPool()
			for _, ca := range cas {
				c.RootCAs.AddCert(ca)
				if ca.NotAfter.After(good.until) {
					good = validityOf(ca)
				}
			}
		}
		if certFile != "" {
			pair, err := readPair(certFile, keyFile)
			if err != nil {
				return nil, good, err
			}
			c.Certificates = []tls.Certificate{*pair}
			good = validityOf(pair.Leaf)
		}
		return c, good, nil
	})
	if err != nil {
		return nil, err
	}
	return func() *tls.Config { return f.get(time.Now()) }, nil
}
