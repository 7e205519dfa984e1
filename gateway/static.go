package gateway

import (
	"net/http"
	"net/netip"

	"github.com/limpet-games/limpet/gateway/internal/forwarded"
	"github.com/limpet-games/limpet/gateway/internal/socket"
	"github.com/limpet-games/limpet/internal/base/sys/fallback"
	"github.com/limpet-games/limpet/internal/base/sys/pressure"
)

// servePlain serves requests that are neither a WebSocket handshake nor an origin query. Config.Static has priority;
// the gateway answers a health check only if that returns 404.
func (g *Gateway) servePlain(w http.ResponseWriter, r *http.Request) {
	check := g.healthCheck(r)
	switch {
	case g.cfg.Static == nil && check == nil:
		http.NotFound(w, r)
	case g.cfg.Static == nil:
		check(w, r)
	case check == nil:
		g.serveStatic(w, r, g.cfg.Static.ServeHTTP)
	case r.URL.Path == "/":
		g.serveStatic(w, r, func(w http.ResponseWriter, r *http.Request) { g.staticOr(check, w, r) })
	default: // downloads must not make a health check fail
		g.staticOr(check, w, g.fromClient(r))
	}
}

// staticOr calls Config.Static, and then check if that returns 404.
func (g *Gateway) staticOr(check http.HandlerFunc, w http.ResponseWriter, r *http.Request) {
	if !fallback.Try(g.cfg.Static, w, r, http.StatusNotFound) {
		check(w, r)
	}
}

// staticUnderPressure divides Limits.Static when memory or descriptors run short, before players are rejected.
const staticUnderPressure = 16

// serveStatic passes a request to serve, within Limits.Static.
func (g *Gateway) serveStatic(w http.ResponseWriter, r *http.Request, serve http.HandlerFunc) {
	limit := g.limits.Static
	if g.underPressure(pressure.NoRooms) {
		limit = max(1, limit/staticUnderPressure)
	}
	g.sockets.ServeDownload(w, r, limit, func(w http.ResponseWriter, r *http.Request) { serve(w, g.fromClient(r)) })
}

// fromClient returns a copy of r with the client's address and scheme.
func (g *Gateway) fromClient(r *http.Request) *http.Request {
	peer, url := socket.Peer(r), *r.URL
	url.Scheme, url.Host = "http", ""
	if secure, known := forwarded.Proxies(g.cfg.Proxies).HTTPS(peer, r.Header); secure || !known && g.cfg.TLS != nil {
		url.Scheme = "https"
	}
	out := *r
	out.URL, out.RemoteAddr = &url, netip.AddrPortFrom(g.sockets.ClientAddr(r), 0).String()
	return &out
}
