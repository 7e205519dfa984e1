package gatewayd

import (
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/netip"

	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/ops/health"
	"github.com/limpet-games/limpet/internal/program/site/autotls"
)

// https is what a gateway runs around its TLS listener.
type https struct {
	config  *tls.Config          // nil without TLS
	manager *autotls.Manager     // nil without --domain
	plain   *autotls.PlainServer // nil without --listen-http
}

// start adds automatic certificates and the redirect from HTTP, as far as the flags ask for them. files is the result of
// open, and listen is the bound address for players.
func (t *tlsFlags) start(files *tls.Config, listen net.Addr, p *daemon.Wiring) (*https, error) {
	h := &https{config: files}
	at, err := netip.ParseAddrPort(listen.String())
	if err != nil {
		return nil, err
	}
	redirect := autotls.Redirect(at.Port(), func(host string) string { return host })
	if len(t.acme.domains) > 0 {
		if redirect, err = h.manage(t, at, p); err != nil {
			return nil, err
		}
	}
	if addr := t.plainAddr(); addr != "" {
		h.plain = &autotls.PlainServer{Listen: func() (net.Listener, error) { return p.Network.Listen(addr) }, Handler: redirect, Log: p.Log}
		p.Parts.Add("redirect from HTTP", h.plain.Run)
		p.Ops.Warn("http", h.plain.Problem)
	}
	return h, nil
}

// manage adds the manager, and returns its handler for HTTP.
func (h *https) manage(t *tlsFlags, at netip.AddrPort, p *daemon.Wiring) (http.Handler, error) {
	cfg, err := t.acme.config()
	if err != nil {
		return nil, err
	}
	cfg.HTTPS, cfg.Log, cfg.Metrics = at, p.Log, p.Metrics
	if _, port, err := net.SplitHostPort(t.plainAddr()); err == nil {
		if cfg.HTTPPort, err = net.LookupPort("tcp", port); err != nil {
			return nil, fmt.Errorf("--listen-http: %w", err)
		}
	}
	h.manager = autotls.New(cfg)
	h.config = h.manager.TLSConfig()
	p.Defer(func() error { h.manager.Close(); return nil })
	p.Parts.Add("certificates", h.manager.Run)
	p.Ops.Ready("certificate", h.manager.Ready)
	p.Ops.Warn("certificate", h.manager.Problem)
	return h.manager.HTTPHandler(), nil
}

func (h *https) checkHealth(l *health.Findings) {
	if h.manager != nil {
		l.Wrong(health.CertificateNotIssued, h.manager.Problem())
	}
	if h.plain != nil {
		l.Wrong(health.Other, h.plain.Problem())
	}
}
