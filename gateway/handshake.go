package gateway

import (
	"cmp"
	"context"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"github.com/gorilla/websocket"

	"github.com/limpet-games/limpet/gateway/internal/ratelimit"
	"github.com/limpet-games/limpet/gateway/internal/socket"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/base/sys/pressure"
)

// door implements socket.Owner.
type door struct{ *Gateway }

func (d door) NewConn() *socket.Conn {
	c := &conn{g: d.Gateway, id: &anonymous}
	c.Init(c)
	return &c.Conn
}

func (d door) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	g := d.Gateway
	origin, asks := parseOriginQuery(r)
	if !websocket.IsWebSocketUpgrade(r) && g.sockets.Crowded() {
		w.Header().Set("Connection", "close") // idle connections must leave room for handshakes
	}
	switch {
	case websocket.IsWebSocketUpgrade(r) && (!g.cfg.LocalPages || !strings.HasPrefix(r.URL.Path, "/dev/")):
		g.sockets.Upgrade(w, r)
	case g.origins.ForeignHost(r.Host):
		g.sockets.Refuse(w, r, g.sockets.ClientAddr(r), &socket.Rejection{Status: http.StatusMisdirectedRequest, Text: foreignHostText})
	case asks:
		g.serveOriginQuery(w, r, origin)
	default:
		g.serveCORS(w, r)
	}
}

func (d door) Admit(r *http.Request, from netip.Addr) (token []byte, no *socket.Rejection) {
	g := d.Gateway
	if lines := r.Header["Sec-Websocket-Protocol"]; len(lines) > 1 { // RFC 6455 allows that; the upgrader reads the first
		r.Header.Set("Sec-Websocket-Protocol", strings.Join(lines, ","))
	}
	if status, text := g.checkHandshake(r); status != 0 {
		return nil, &socket.Rejection{Status: status, Text: text}
	}
	token, err := handshakeToken(r)
	if err != nil {
		return nil, &socket.Rejection{Status: http.StatusBadRequest, Text: err.Error()}
	}
	if g.sockets.TrustsProxy(from) && g.cfg.ProxyProtocol {
		g.warnings.noClientAddress.Once(&g.setupLog).Stringer("address", from).
			Msg("proxy sends no client address in a PROXY header, so clients can spoof theirs: " +
				"configure it to send the header, and set --require-proxy-protocol")
	} else if g.sockets.TrustsProxy(from) {
		g.warnings.noClientAddress.Once(&g.setupLog).Stringer("address", from).
			Msg("peer sends no client address, so per-address limits do not apply to it: if it is a proxy, " +
				"configure it to set " + cmp.Or(g.cfg.ClientIPHeader, "X-Forwarded-For") + ", or use gatewayd's --proxy-protocol")
	}
	if !g.addresses.AllowHandshake(from, time.Now()) {
		return nil, &socket.Rejection{Status: http.StatusTooManyRequests, Text: reason.TextAddressHandshakes,
			RetryAfter: 2 + rand.IntN(3), ByAddress: true}
	}
	if g.underPressure(pressure.NoConnections) {
		g.metrics.PressureRejected.WithLabelValues("handshake").Inc()
		return nil, &socket.Rejection{Status: http.StatusServiceUnavailable, Text: "gateway is " + reason.TextShortOfResources,
			RetryAfter: 2 + rand.IntN(6)}
	}
	if g.conns.isDraining() {
		return nil, notAccepting()
	}
	verdict := g.addresses.AddWebSocket(from, slots{g})
	if verdict == ratelimit.Wait {
		return nil, &socket.Rejection{MayWait: true, Token: token}
	}
	return token, rejectionFor(verdict)
}

func (d door) AwaitSlot(ctx context.Context, from netip.Addr) *socket.Rejection {
	return rejectionFor(d.addresses.AwaitWebSocket(ctx, from, slots{d.Gateway}))
}

// slots implements ratelimit.Slots.
type slots struct{ g *Gateway }

func (s slots) Load() ratelimit.Load { return s.g.load() }
func (s slots) Reserve() bool        { return s.g.conns.reserve() }

// rejectionFor returns nil if the verdict admits the handshake.
func rejectionFor(verdict ratelimit.Verdict) *socket.Rejection {
	switch verdict {
	case ratelimit.Admitted:
		return nil
	case ratelimit.Full:
		return notAccepting()
	default:
		return &socket.Rejection{Status: http.StatusServiceUnavailable, Text: reason.TextAddressConnections,
			RetryAfter: 2 + rand.IntN(4), ByAddress: true}
	}
}

func notAccepting() *socket.Rejection {
	return &socket.Rejection{Status: http.StatusServiceUnavailable, Text: reason.TextNotAccepting, RetryAfter: 2 + rand.IntN(4), Full: true}
}

func (d door) Release(from netip.Addr) {
	d.conns.unreserve()
	d.addresses.RemoveWebSocket(from, ratelimit.Arriving)
}

// checkHandshake checks the host, the protocol and the origin of a handshake. It returns status 0 for a valid one.
func (g *Gateway) checkHandshake(r *http.Request) (status int, text string) {
	if g.origins.ForeignHost(r.Host) {
		return http.StatusMisdirectedRequest, foreignHostText
	}
	if status, text := socket.CheckHandshake(r); status != 0 {
		return status, text
	}
	origins := r.Header.Values("Origin")
	switch {
	case len(origins) == 0: // not a browser
		return 0, ""
	case len(origins) > 1:
		return http.StatusForbidden, "more than one Origin header"
	}
	if err := g.origins.Check(origins[0], r.Host); err != nil {
		return http.StatusForbidden, err.Error()
	}
	return 0, ""
}
