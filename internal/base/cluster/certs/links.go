package certs

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"time"
)

// linkProtocol is the ALPN protocol of links.
const linkProtocol = "limpet-link"

// Links is a process's mTLS identity on links. It presents its own certificate, and accepts that of any process in its
// cluster. It is safe for concurrent use.
type Links struct {
	self Name
	now  func() (own *tls.Certificate, roots *x509.CertPool, at time.Time, err error)
}

// Self returns this process's name.
func (l *Links) Self() Name { return l.self }

// Server returns the TLS configuration for the accepting end of a link.
func (l *Links) Server() (*tls.Config, error) {
	c, err := l.config()
	if err != nil {
		return nil, err
	}
	c.ClientAuth = tls.RequireAnyClientCert // VerifyConnection checks the CA and the name
	return c, nil
}

// Client returns the TLS configuration for the dialing end of a link.
func (l *Links) Client() (*tls.Config, error) {
	c, err := l.config()
	if err != nil {
		return nil, err
	}
	c.InsecureSkipVerify = true // skips the host name; VerifyConnection checks the CA and the name
	return c, nil
}

func (l *Links) config() (*tls.Config, error) {
	own, roots, at, err := l.now()
	if err != nil {
		return nil, err
	}
	return &tls.Config{
		MinVersion: tls.VersionTLS13, NextProtos: []string{linkProtocol},
		Certificates:                []tls.Certificate{*own},
		SessionTicketsDisabled:      true,
		DynamicRecordSizingDisabled: true, // links carry batches
		VerifyConnection: func(cs tls.ConnectionState) error {
			if cs.NegotiatedProtocol != linkProtocol {
				return errors.New("peer does not speak the link protocol")
			}
			_, err := verify(cs.PeerCertificates, roots, at, l.self.Cluster)
			return err
		},
	}, nil
}

// verify verifies a peer's certificates and returns its name.
func verify(chain []*x509.Certificate, roots *x509.CertPool, at time.Time, cluster string) (Name, error) {
	if len(chain) == 0 {
		return Name{}, errors.New("peer presented no certificate")
	}
	between := x509.NewCertPool()
	for _, c := range chain[1:] {
		between.AddCert(c)
	}
	_, err := chain[0].Verify(x509.VerifyOptions{
		Roots: roots, Intermediates: between, CurrentTime: at, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny},
	})
	if err != nil {
		return Name{}, fmt.Errorf("peer's certificate: %w", err)
	}
	n, err := nameOf(chain[0])
	switch {
	case err != nil:
		return Name{}, err
	case n.Check() != nil:
		return Name{}, n.Check()
	case n.Cluster != cluster:
		return Name{}, fmt.Errorf("peer belongs to cluster %q, this process to %q", n.Cluster, cluster)
	}
	return n, nil
}

// Peer returns the name of a connection's remote end, which the handshake has verified.
func Peer(c *tls.Conn) (Name, error) {
	chain := c.ConnectionState().PeerCertificates
	if len(chain) == 0 {
		return Name{}, errNoName
	}
	return nameOf(chain[0])
}
