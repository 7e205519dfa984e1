package gatewayd

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/cluster/certs"
	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/node/keyring"
	"github.com/limpet-games/limpet/internal/program/site/autotls"
)

// tlsFlags configures TLS for client connections.
type tlsFlags struct {
	cert, key string
	none      bool
	acme      acmeFlags
	plain     string // --listen-http
}

func (t *tlsFlags) register(f *flags.Set) {
	f.String(&t.cert, "tls-cert", "", "FILE", "PEM certificate chain for client connections; reloaded on change")
	f.String(&t.key, "tls-key", "", "FILE", "private key for --tls-cert")
	f.Bool(&t.none, "insecure-no-tls",
		"accept remote clients without TLS; use behind a TLS-terminating proxy on a private network")
	t.acme.register(f)
	f.String(&t.plain, "listen-http", "", "HOST:PORT",
		"address for redirects to HTTPS and for ACME challenges, or off; with --domain it defaults to :80", func(s string) error {
			if s == "off" {
				return nil
			}
			return flags.OptionalAddr(s)
		})
}

// plainAddr returns the address for HTTP next to HTTPS, or "".
func (t *tlsFlags) plainAddr() string {
	switch {
	case t.plain == "off":
		return ""
	case t.plain == "" && len(t.acme.domains) > 0:
		return ":80"
	}
	return t.plain
}

// check rejects remote connections without TLS, unless a flag allows them.
func (t *tlsFlags) check(listen string) error {
	switch given, automatic := t.cert != "" || t.key != "", len(t.acme.domains) > 0; {
	case automatic && (given || t.none):
		return errors.New("--domain excludes --tls-cert and --insecure-no-tls")
	case automatic && t.acme.data == "":
		return errors.New("--domain needs --acme-data, a directory that keeps the certificates across restarts")
	case len(slices.DeleteFunc(t.acme.names(), func(name string) bool { return !autotls.IsIP(name) })) > 1:
		return errors.New("--domain takes only one IP address, because clients do not say which one they have asked for")
	case automatic:
	case !given && t.plainAddr() != "":
		return errors.New("--listen-http redirects to HTTPS: it needs --domain or --tls-cert")
	case given && (t.cert == "" || t.key == ""):
		return errors.New("--tls-cert and --tls-key must be set together")
	case given && t.none:
		return errors.New("--insecure-no-tls and --tls-cert are mutually exclusive")
	case !given && !t.none && !flags.Loopback(listen):
		return fmt.Errorf("--listen %s is reachable from other machines: it needs --tls-cert and --tls-key (or "+
			"--insecure-no-tls, behind a TLS-terminating proxy)", listen)
	}
	return nil
}

// open reads the files that the flags name. It returns nil without --tls-cert.
func (t *tlsFlags) open(listen string, p *daemon.Wiring) (*tls.Config, error) {
	if len(t.acme.domains) > 0 {
		_, err := t.acme.config()
		return nil, err
	}
	if t.cert == "" {
		if !flags.Loopback(listen) {
			p.Log.Warn().Msg("--insecure-no-tls: player traffic, including tokens, is unencrypted unless " +
				"a proxy in front terminates TLS")
		}
		return nil, nil
	}
	c, err := certs.Server(t.cert, t.key, certs.Watch{Log: p.Log, Metrics: p.Metrics, What: "players"})
	if err != nil {
		return nil, fmt.Errorf("--tls-cert: %w", err)
	}
	return c, nil
}

// sessionKeyInterval is the time between updates of the TLS session ticket keys, which rotate daily and with the
// cluster's secrets.
const sessionKeyInterval = time.Minute

// shareSessions lets clients resume TLS sessions at any gateway of the cluster, until ctx is done.
func shareSessions(ctx context.Context, c *tls.Config, keys *keyring.Keyring, log zerolog.Logger) error {
	t := time.NewTicker(sessionKeyInterval)
	defer t.Stop()
	for {
		if err := certs.ShareSessions(c, keys.Tickets(), time.Now()); err != nil {
			log.Error().Err(err).Msg("cannot update TLS session ticket keys")
		}
		select {
		case <-ctx.Done():
			return nil
		case <-t.C:
		}
	}
}
