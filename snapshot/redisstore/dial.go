package redisstore

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/limpet-games/limpet/internal/base/sys/socket"
)

// dialTimeout is the timeout for connecting, including the TLS handshake.
const dialTimeout = time.Second

// dialer connects with TLS. Sentinels and Clusters report servers by addresses that their certificates often omit, so a
// server may also present a certificate for any host in the URL.
type dialer struct {
	settings func() *tls.Config
	hosts    []string // the hosts in the URL
}

func newDialer(o *redis.UniversalOptions, settings func() *tls.Config) *dialer {
	d := &dialer{settings: settings}
	if settings == nil {
		d.settings = func() *tls.Config { return o.TLSConfig }
	}
	for _, addr := range o.Addrs {
		if host, _, err := net.SplitHostPort(addr); err == nil {
			d.hosts = append(d.hosts, host)
		}
	}
	return d
}

func (d *dialer) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	var plain net.Dialer
	conn, err := plain.DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		host = addr
	}
	secure := tls.Client(socket.Direct(conn), d.config(host))
	if err := secure.HandshakeContext(ctx); err != nil {
		_ = conn.Close() // the handshake error is more useful
		return nil, fmt.Errorf("TLS handshake with %s: %w", addr, err)
	}
	return secure, nil
}

// refusal returns the error with which a server rejects the client certificate after the handshake. It returns nil if
// the server sends nothing for a short time.
func (d *dialer) refusal(ctx context.Context, addr string) error {
	conn, err := d.dial(ctx, "tcp", addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := conn.SetReadDeadline(time.Now().Add(dialTimeout / 4)); err != nil {
		return err
	}
	if _, err = conn.Read(make([]byte, 1)); errors.Is(err, os.ErrDeadlineExceeded) {
		return nil
	}
	return err
}

// config returns the TLS configuration for a connection to host.
func (d *dialer) config(host string) *tls.Config {
	c := d.settings().Clone()
	c.MinVersion = max(c.MinVersion, tls.VersionTLS12)
	if c.InsecureSkipVerify {
		return c
	}
	names := append([]string{host}, d.hosts...)
	if c.ServerName != "" {
		names = []string{c.ServerName}
	} else if c.ServerName = host; net.ParseIP(host) != nil {
		c.ServerName = d.hosts[0] // SNI cannot carry an IP address
	}
	c.InsecureSkipVerify = true // VerifyConnection verifies the chain, and accepts any of the names
	roots, also := c.RootCAs, c.VerifyConnection
	c.VerifyConnection = func(s tls.ConnectionState) error {
		if err := verify(s.PeerCertificates, roots, names); err != nil || also == nil {
			return err
		}
		return also(s)
	}
	return c
}

// verify verifies a server's certificate chain for any one of the names.
func verify(chain []*x509.Certificate, roots *x509.CertPool, names []string) error {
	between := x509.NewCertPool()
	for _, c := range chain[1:] {
		between.AddCert(c)
	}
	if _, err := chain[0].Verify(x509.VerifyOptions{Roots: roots, Intermediates: between}); err != nil {
		return err
	}
	if slices.ContainsFunc(names, func(name string) bool { return chain[0].VerifyHostname(name) == nil }) {
		return nil
	}
	return chain[0].VerifyHostname(names[0])
}
