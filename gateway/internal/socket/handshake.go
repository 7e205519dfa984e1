package socket

import (
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"github.com/gorilla/websocket"

	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/wire"
)

// upgradeTimeout limits the time to write the response to a handshake.
const upgradeTimeout = 3 * time.Second

var upgrader = websocket.Upgrader{
	HandshakeTimeout: upgradeTimeout,
	Subprotocols:     []string{wire.Subprotocol},
	CheckOrigin:      func(*http.Request) bool { return true }, // the Owner has checked it
}

// Upgrade answers a WebSocket handshake and serves the connection.
func (srv *Server) Upgrade(w http.ResponseWriter, r *http.Request) {
	from := srv.ClientAddr(r)
	var token []byte
	no := earlierRejection(r)
	if no == nil {
		token, no = srv.cfg.Owner.Admit(r, from)
	}
	if no != nil && no.MayWait {
		token, no = no.Token, srv.cfg.Owner.AwaitSlot(r.Context(), from)
	}
	if no != nil {
		srv.Refuse(w, r, from, no)
		return
	}
	up, err := upgrader.Upgrade(w, r, nil)
	if err != nil {
		srv.cfg.Owner.Release(from)
		srv.metrics.Handshakes.WithLabelValues("failed").Inc()
		return
	}
	srv.metrics.Handshakes.WithLabelValues("ok").Inc()
	srv.serveUpgraded(up.NetConn(), from, token)
}

// Rejection is the response to a rejected handshake.
type Rejection struct {
	Status     int
	Text       string
	RetryAfter int  // in seconds; 0 means do not retry
	Full       bool // the gateway accepts no connections at all
	ByAddress  bool // the client's address has reached a limit

	// If MayWait is set, the handshake is valid, and Owner.AwaitSlot decides. Token is the one in the handshake, if any.
	MayWait bool
	Token   []byte
}

// Refuse responds to a request with a rejection.
func (srv *Server) Refuse(w http.ResponseWriter, r *http.Request, from netip.Addr, no *Rejection) {
	if no.Status == http.StatusUpgradeRequired {
		w.Header().Set("Upgrade", "websocket")
		w.Header().Set("Sec-WebSocket-Version", "13")
	}
	if no.RetryAfter > 0 {
		w.Header().Set("Retry-After", strconv.Itoa(no.RetryAfter))
	}
	if no.Full {
		srv.metrics.Handshakes.WithLabelValues("full").Inc()
	} else {
		srv.metrics.Handshakes.WithLabelValues("refused").Inc()
		srv.sampledLog.Info().Stringer("from", from).Str("why", no.Text).Msg(reason.LogHandshakeRejected)
		w.Header().Set("Connection", "close") // net/http then doesn't wait for a body either
	}
	if no.ByAddress && hidesStatus(r) && srv.explain(w, r, no) {
		return
	}
	http.Error(w, no.Text, no.Status)
}

// serveUpgraded serves a connection that the HTTP server has upgraded. It starts a new goroutine, because the server's
// goroutine holds buffers and a deep stack.
func (srv *Server) serveUpgraded(nc net.Conn, from netip.Addr, token []byte) {
	if a := acceptedConnOf(nc); a != nil {
		if t := socketOf(a.stream); t != nil {
			_ = t.SetWriteBuffer(srv.limits.SendBuffer)
		}
		if nc == net.Conn(a) {
			nc = a.stream
		}
	}
	_ = nc.SetDeadline(time.Time{})
	c := srv.adopt(nc, from)
	if !srv.group.Track() {
		srv.cfg.Owner.Release(from)
		c.closeSocket()
		return
	}
	if !c.handler.Opened() {
		c.closeSocket()
		srv.group.Untrack()
		return
	}
	c.pending.token = token
	srv.pending.awaitHello(c.pending, time.Now().Add(srv.limits.HelloWithin))
	srv.group.SpawnTracked(c.run)
}

// CheckHandshake makes the checks of the WebSocket protocol that the upgrader omits. It returns status 0 for a valid handshake.
func CheckHandshake(r *http.Request) (status int, text string) {
	// These names are in canonical form already, which saves an allocation each.
	switch versions := r.Header["Sec-Websocket-Version"]; {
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
	return 0, ""
}
