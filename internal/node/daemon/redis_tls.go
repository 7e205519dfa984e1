package daemon

import (
	"crypto/tls"
	"errors"
	"strings"

	"github.com/limpet-games/limpet/internal/base/cluster/certs"
	"github.com/limpet-games/limpet/internal/node/flags"
)

// RedisTLS names the certificate files for a TLS connection to Redis.
type RedisTLS struct{ CA, Cert, Key string }

// Register adds the flags to f.
func (r *RedisTLS) Register(f *flags.Set) {
	f.String(&r.CA, "redis-ca", "", "FILE",
		"PEM CAs for rediss://; empty uses the system's; reloaded on change")
	f.String(&r.Cert, "redis-cert", "", "FILE",
		"PEM client certificate for Redis; reloaded on change")
	f.String(&r.Key, "redis-key", "", "FILE", "key for --redis-cert")
}

// Check validates the flags for a Redis URL.
func (r *RedisTLS) Check(url string) error {
	switch {
	case *r == RedisTLS{}:
		return nil
	case !strings.HasPrefix(strings.TrimSpace(url), "rediss://"):
		return errors.New("--redis-ca, --redis-cert and --redis-key require TLS: want --redis rediss://HOST:PORT")
	case (r.Cert == "") != (r.Key == ""):
		return errors.New("--redis-cert and --redis-key must be set together")
	}
	return nil
}

// Open reads the certificates. It returns nil if there are none.
func (r RedisTLS) Open(w certs.Watch) (func() *tls.Config, error) {
	if r == (RedisTLS{}) {
		return nil, nil
	}
	return certs.Client(r.CA, r.Cert, r.Key, w)
}
