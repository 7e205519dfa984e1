package gatewayd

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"regexp"
	"strings"
	"time"
	"unicode"

	"github.com/limpet-games/limpet/gateway"
	"github.com/limpet-games/limpet/gateway/auth"
	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/node/opshttp"
)

// authFlags configures player authentication and trusted proxies.
type authFlags struct {
	keys                  []string
	jwks                  string
	issuer, audience      string
	leeway, refresh       time.Duration
	tickets               bool
	anonymous             bool
	proxies               []string
	clientIPHeader        string
	proxyProtocol         bool
	requireProxyProtocol  bool
	guests, hashAddresses bool
	dev                   bool // allow anonymous players alongside authenticated ones; only for limpet dev
}

func (a *authFlags) register(f *flags.Set) {
	f.List(&a.keys, "auth-keys", "ALGORITHM:FILE",
		"JWT verification keys: an HS256 secret (at least 32 bytes), or RS256, ES256 or EdDSA public keys in PEM", func(s string) error {
			_, err := auth.ParseKeyFile(s)
			return err
		})
	f.String(&a.jwks, "auth-jwks", "", "URL",
		"JSON Web Key Set for JWT verification; https, or http on loopback", keySetURL)
	f.String(&a.issuer, "auth-issuer", "", "TEXT",
		"required JWT issuer (iss); empty accepts any",
		claimValue)
	f.String(&a.audience, "auth-audience", "", "TEXT",
		"required JWT audience (aud); empty rejects tokens that have one", claimValue)
	f.Duration(&a.leeway, "auth-leeway", 5*time.Second, 0, 5*time.Minute, "allowed clock skew of the JWT issuer")
	f.Duration(&a.refresh, "auth-refresh", 5*time.Minute, time.Second, 24*time.Hour,
		"reload interval for --auth-keys and --auth-jwks")
	f.Bool(&a.tickets, "auth-tickets",
		"authenticate players by backend API tickets only; with JWT keys, tickets are always accepted")
	f.Bool(&a.guests, "guests", "admit players without a token as guests, each with a lasting user name")
	f.Bool(&a.hashAddresses, "hash-addresses", "pass a keyed hash of each player's address to rooms; implied by --guests")
	f.Bool(&a.anonymous, "insecure-anonymous",
		"accept players without a token; without it or authentication, --listen must be loopback")
	f.List(&a.proxies, "trusted-proxies", "CIDR",
		"proxies and load balancers whose X-Forwarded-For (or else Forwarded) header is trusted", func(s string) error {
			_, err := proxyPrefix(s)
			return err
		})
	f.String(&a.clientIPHeader, "client-ip-header", "", "NAME",
		"header in which --trusted-proxies send the player's address, such as Fly-Client-IP, in place of X-Forwarded-For", headerName)
	f.Bool(&a.proxyProtocol, "proxy-protocol", "also accept client addresses by PROXY protocol v1 or v2")
	f.Bool(&a.requireProxyProtocol, "require-proxy-protocol",
		"like --proxy-protocol, but close trusted proxies' connections without the header")
}

var headerNameForm = regexp.MustCompile(`^[\w-]*$`)

func headerName(s string) error {
	if !headerNameForm.MatchString(s) {
		return fmt.Errorf("%q: want the name of one header, such as X-Real-IP", s)
	}
	return nil
}

// claimValue rejects values that no issuer puts in a token.
func claimValue(s string) error {
	if strings.ContainsFunc(s, unicode.IsControl) || len(s) > 1 && s[0] == s[len(s)-1] && (s[0] == '"' || s[0] == '\'') {
		return fmt.Errorf("%q: want one value as it is in the tokens, without quotes", s)
	}
	return nil
}

func keySetURL(s string) error {
	u, err := url.Parse(s)
	if s == "" || err == nil && u.Host != "" && u.User == nil &&
		(u.Scheme == "https" || u.Scheme == "http" && opshttp.HostIsLoopback(u.Host)) {
		return nil
	}
	return fmt.Errorf("%s: want https://HOST/PATH: without TLS anyone could replace the keys", flags.MaskURL(s))
}

// proxyPrefix parses a CIDR or a single address. It rejects a prefix that matches all addresses.
func proxyPrefix(s string) (netip.Prefix, error) {
	if a, err := netip.ParseAddr(s); err == nil {
		a = a.Unmap().WithZone("")
		return netip.PrefixFrom(a, a.BitLen()), nil
	}
	p, err := netip.ParsePrefix(s)
	if p.Addr().Is4In6() && p.Bits() >= 96 {
		p = netip.PrefixFrom(p.Addr().Unmap(), p.Bits()-96)
	}
	switch {
	case err != nil:
		return p, fmt.Errorf("%q: want an address or CIDR, such as 10.0.0.0/8", s)
	case p.Bits() == 0:
		return p, fmt.Errorf("%q: anyone could spoof any address: list only the proxies", s)
	}
	return p.Masked(), nil
}

func (a *authFlags) prefixes() (all []netip.Prefix) {
	for _, s := range a.proxies {
		if p, err := proxyPrefix(s); err == nil {
			all = append(all, p)
		}
	}
	return all
}

func (a *authFlags) keyed() bool { return len(a.keys) > 0 || a.jwks != "" }

// check rejects a public gateway without authentication, unless a flag allows it. A gateway behind a proxy is public
// even if it listens on loopback.
func (a *authFlags) check(listen string) error {
	switch {
	case a.clientIPHeader != "" && len(a.proxies) == 0:
		return errors.New("--client-ip-header needs --trusted-proxies: anyone could spoof any address")
	case a.proxyProtocol && len(a.proxies) == 0:
		return errors.New("--proxy-protocol needs --trusted-proxies: anyone could spoof any address")
	case a.requireProxyProtocol && len(a.proxies) == 0:
		return errors.New("--require-proxy-protocol needs --trusted-proxies: anyone could spoof any address")
	case a.anonymous && a.keyed() && !a.dev:
		return errors.New("--insecure-anonymous and JWT keys are mutually exclusive")
	case a.anonymous && a.tickets:
		return errors.New("--insecure-anonymous and --auth-tickets are mutually exclusive")
	case a.anonymous && a.guests && !a.dev:
		return errors.New("--insecure-anonymous and --guests are mutually exclusive")
	case a.anonymous || a.keyed() || a.tickets:
		return nil
	case a.issuer != "" || a.audience != "":
		return errors.New("--auth-issuer and --auth-audience need --auth-keys or --auth-jwks")
	case a.guests:
		return nil
	case !flags.Loopback(listen):
		return fmt.Errorf("--listen %s is reachable from other machines: it needs --auth-keys or --auth-jwks (or "+
			"--guests, or --insecure-anonymous)", listen)
	case len(a.proxies) > 0:
		return errors.New("--trusted-proxies makes this gateway reachable from other machines: it needs --auth-keys " +
			"or --auth-jwks (or --guests, or --insecure-anonymous)")
	}
	return nil
}

// verify returns the function that checks tokens other than tickets, or nil if players need no token.
func (a *authFlags) verify(v *auth.Verifier) func(context.Context, []byte) (gateway.Identity, error) {
	if v == nil && a.tickets {
		return func(context.Context, []byte) (gateway.Identity, error) {
			return gateway.Identity{}, errors.New("token is not a ticket")
		}
	}
	if v == nil {
		return nil
	}
	return func(ctx context.Context, token []byte) (gateway.Identity, error) {
		if a.anonymous && len(token) == 0 {
			return gateway.Identity{}, nil
		}
		return v.Verify(ctx, token)
	}
}

// open reads the keys. It returns nil if players need no token.
func (a *authFlags) open(p *daemon.Wiring) (*auth.Verifier, error) {
	if !a.keyed() {
		if a.tickets || a.guests {
			return nil, nil
		}
		if a.anonymous {
			p.Log.Warn().Msg("--insecure-anonymous: anyone who reaches this gateway can play; with --auth-keys or " +
				"--auth-jwks players need a token")
		} else {
			p.Log.Warn().Msg("no --auth-keys or --auth-jwks: players on this machine connect without a token")
		}
		return nil, nil
	}
	cfg := auth.Config{
		JWKS: a.jwks, Issuer: a.issuer, Audience: a.audience, Leeway: a.leeway, Refresh: a.refresh,
		Log: p.Log, Metrics: p.Metrics,
	}
	if a.leeway == 0 {
		cfg.Leeway = -1
	}
	for _, s := range a.keys {
		f, err := auth.ParseKeyFile(s)
		if err != nil {
			return nil, err
		}
		cfg.Files = append(cfg.Files, f)
	}
	v, err := auth.New(cfg)
	if err != nil {
		return nil, fmt.Errorf("--auth-keys: %w", err)
	}
	if (a.issuer == "" || a.audience == "") && !a.dev {
		p.Log.Warn().Msg("without --auth-issuer and --auth-audience, tokens issued for other services with " +
			"the same keys are accepted here too")
	}
	return v, nil
}
