package gateway

import (
	"cmp"
	"context"
	"math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gorilla/websocket"

	"github.com/limpet-games/limpet/gateway/internal/ratelimit"
	"github.com/limpet-games/limpet/internal/reason"
	"github.com/limpet-games/limpet/internal/sys/pressure"
	"github.com/limpet-games/limpet/wire"
)

var upgrader = websocket.Upgrader{
	HandshakeTimeout: headerTimeout,
	Subprotocols:     []string{wire.Subprotocol},
	CheckOrigin:      func(*http.Request) bool { return true }, // checkHandshake has checked it
}

func (g *Gateway) serveHTTP(w http.ResponseWriter, r *http.Request) {
	origin, asks := parseOriginQuery(r)
	if !websocket.IsWebSocketUpgrade(r) && g.http.crowded() {
		w.Header().Set("Connection", "close") // idle connections must leave room for handshakes
	}
	switch {
	case websocket.IsWebSocketUpgrade(r) && !(g.cfg.LocalPages && strings.HasPrefix(r.URL.Path, "/dev/")):
		g.upgrade(w, r)
	case g.origins.ForeignHost(r.Host):
		g.refuse(w, r, g.clientAddr(requestPeer(r), r), &rejection{status: http.StatusMisdirectedRequest, text: foreignHostText})
	case asks:
		g.serveOriginQuery(w, r, origin)
	default:
		g.serveCORS(w, r)
	}
}

// upgrade answers a WebSocket handshake and serves the connection.
func (g *Gateway) upgrade(w http.ResponseWriter, r *http.Request) {
	from := g.clientAddr(requestPeer(r), r)
	var token []byte
	no := earlierRejection(r)
	if no == nil {
		token, no = g.admitHandshake(r, from)
	}
	if no != nil && no.mayWait {
		token, no = no.token, g.awaitSlot(r.Context(), from)
	}
	if no != nil {
		g.refuse(w, r, from, no)
		return
	}
	up, err := upgrader.Upgrade(w, r, nil)
	if err != nil {
		g.releaseHandshake(from)
		g.metrics.handshakes.WithLabelValues("failed").Inc()
		return
	}
	g.metrics.handshakes.WithLabelValues("ok").Inc()
	if !g.serveUpgraded(up.NetConn(), from, token) {
		g.addresses.RemoveWebSocket(from, ratelimit.Arriving)
	}
}

// rejection is the response to a rejected handshake.
type rejection struct {
	status     int
	text       string
	retryAfter int  // in seconds; 0 means do not retry
	full       bool // the gateway accepts no connections at all
	byAddress  bool // the client's address has reached a limit

	// If mayWait is set, the handshake is valid, and awaitSlot decides. token is the one in the handshake, if any.
	mayWait bool
	token   []byte
}

// admitHandshake checks a handshake and reserves a slot for its connection. It returns the token in the handshake, if
// any.
func (g *Gateway) admitHandshake(r *http.Request, from netip.Addr) (token []byte, no *rejection) {
	if lines := r.Header["Sec-Websocket-Protocol"]; len(lines) > 1 { // RFC 6455 allows that; the upgrader reads the first
		r.Header.Set("Sec-Websocket-Protocol", strings.Join(lines, ","))
	}
	if status, text := g.checkHandshake(r); status != 0 {
		return nil, &rejection{status: status, text: text}
	}
	token, err := handshakeToken(r)
	if err != nil {
		return nil, &rejection{status: http.StatusBadRequest, text: err.Error()}
	}
	if g.trustsProxy(from) && g.cfg.ProxyProtocol {
		g.warnings.once(&g.warnings.noClientAddress).Stringer("address", from).
			Msg("proxy sends no client address in a PROXY header, so clients can spoof theirs: " +
				"configure it to send the header, and set --require-proxy-protocol")
	} else if g.trustsProxy(from) {
		g.warnings.once(&g.warnings.noClientAddress).Stringer("address", from).
			Msg("proxy sends no client address, so per-address limits do not apply to its clients: " +
				"configure it to set " + cmp.Or(g.cfg.ClientIPHeader, "X-Forwarded-For") + ", or use --proxy-protocol")
	}
	if !g.addresses.AllowHandshake(from, time.Now()) {
		return nil, &rejection{status: http.StatusTooManyRequests, text: reason.TextAddressHandshakes,
			retryAfter: 2 + rand.IntN(3), byAddress: true}
	}
	if g.underPressure(pressure.NoConnections) {
		g.metrics.pressureRejected.WithLabelValues("handshake").Inc()
		return nil, &rejection{status: http.StatusServiceUnavailable, text: "gateway is " + reason.TextShortOfResources,
			retryAfter: 2 + rand.IntN(6)}
	}
	if g.conns.isDraining() {
		return nil, notAccepting()
	}
	verdict := g.addresses.AddWebSocket(from, slots{g})
	if verdict == ratelimit.Wait {
		return nil, &rejection{mayWait: true, token: token}
	}
	return token, rejectionFor(verdict)
}

// awaitSlot completes admitHandshake for a handshake that has to wait. It blocks, so a loop leaves it to the HTTP server.
func (g *Gateway) awaitSlot(ctx context.Context, from netip.Addr) *rejection {
	return rejectionFor(g.addresses.AwaitWebSocket(ctx, from, slots{g}))
}

// slots implements ratelimit.Slots.
type slots struct{ g *Gateway }

func (s slots) Load() ratelimit.Load { return s.g.load() }
func (s slots) Reserve() bool        { return s.g.conns.reserve() }

// rejectionFor returns nil if the verdict admits the handshake.
func rejectionFor(verdict ratelimit.Verdict) *rejection {
	switch verdict {
	case ratelimit.Admitted:
		return nil
	case ratelimit.Full:
		return notAccepting()
	default:
		return &rejection{status: http.StatusServiceUnavailable, text: reason.TextAddressConnections,
			retryAfter: 2 + rand.IntN(4), byAddress: true}
	}
}

func notAccepting() *rejection {
	return &rejection{status: http.StatusServiceUnavailable, text: reason.TextNotAccepting, retryAfter: 2 + rand.IntN(4), full: true}
}

// releaseHandshake undoes admitHandshake if the handshake fails.
func (g *Gateway) releaseHandshake(from netip.Addr) {
	g.conns.unreserve()
	g.addresses.RemoveWebSocket(from, ratelimit.Arriving)
}

func (g *Gateway) refuse(w http.ResponseWriter, r *http.Request, from netip.Addr, no *rejection) {
	if no.status == http.StatusUpgradeRequired {
		w.Header().Set("Upgrade", "websocket")
		w.Header().Set("Sec-WebSocket-Version", "13")
	}
	if no.retryAfter > 0 {
		w.Header().Set("Retry-After", strconv.Itoa(no.retryAfter))
	}
	if no.full {
		g.metrics.handshakes.WithLabelValues("full").Inc()
	} else {
		g.metrics.handshakes.WithLabelValues("refused").Inc()
		g.sampledLog.Info().Stringer("from", from).Str("why", no.text).Msg(reason.LogHandshakeRejected)
		w.Header().Set("Connection", "close") // net/http then doesn't wait for a body either
	}
	if no.byAddress && hidesStatus(r) && g.explain(w, r, no) {
		return
	}
	http.Error(w, no.text, no.status)
}

// checkHandshake makes the checks that the upgrader omits. It returns status 0 for a valid handshake.
func (g *Gateway) checkHandshake(r *http.Request) (status int, text string) {
	// These names are in canonical form already, which saves an allocation each.
	switch versions := r.Header["Sec-Websocket-Version"]; {
	case g.origins.ForeignHost(r.Host):
		return http.StatusMisdirectedRequest, foreignHostText
	case r.Method != http.MethodGet:
		return http.StatusMethodNotAllowed, "a WebSocket handshake must use GET"
	case !r.ProtoAtLeast(1, 1):
		return http.StatusHTTPVersionNotSupported, "a WebSocket handshake needs HTTP/1.1"
	case r.ContentLength != 0:
		return http.StatusBadRequest, "a WebSocket handshake must not have a body"
	case len(r.Header["Sec-Websocket-Key"]) > 1 || len(versions) > 1:
		return http.StatusBadRequest, "duplicate handshake header"
	case len(versions) == 0 || versions[0] != "13":
		return http.StatusUpgradeRequired, "gateway requires WebSocket version 13"
	}
	if !slices.Contains(websocket.Subprotocols(r), wire.Subprotocol) {
		return http.StatusBadRequest, "gateway requires the WebSocket subprotocol " + wire.Subprotocol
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

// serveUpgraded serves a connection that the HTTP server has upgraded. It starts a new goroutine, because the server's
// goroutine holds buffers and a deep stack.
func (g *Gateway) serveUpgraded(nc net.Conn, from netip.Addr, token []byte) bool {
	if a := acceptedConnOf(nc); a != nil {
		if t := socketOf(a.stream); t != nil {
			t.SetWriteBuffer(g.limits.SendBuffer)
		}
		if nc == net.Conn(a) {
			nc = a.stream
		}
	}
	nc.SetDeadline(time.Time{})
	c := newConn(g, nc, from)
	if !g.group.track() {
		g.conns.unreserve()
		c.closeSocket()
		return false
	}
	if !g.conns.add(c) {
		c.closeSocket()
		g.group.untrack()
		return false
	}
	c.pending.token = token
	g.pending.awaitHello(c.pending, time.Now().Add(g.limits.HelloWithin))
	g.group.spawnTracked(c.run)
	return true
}
