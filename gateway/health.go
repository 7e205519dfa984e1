package gateway

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/gorilla/websocket"

	"github.com/limpet-games/limpet/gateway/internal/socket"
	"github.com/limpet-games/limpet/internal/base/sys/pressure"
)

var (
	errDraining = errors.New("gateway is draining")
	errPressure = errors.New("gateway is short of memory or file descriptors")
	errFull     = errors.New("gateway has reached its connection limit")
)

// Ready returns an error while the gateway does not accept connections.
func (g *Gateway) Ready() error {
	if g.underPressure(pressure.NoConnections) {
		return errPressure
	}
	return g.conns.ready()
}

// healthCheck returns the handler for a load balancer's health check, or nil for any other request. The responses give
// no reasons, because they are public.
func (g *Gateway) healthCheck(r *http.Request) http.HandlerFunc {
	switch {
	case r.Method != http.MethodGet && r.Method != http.MethodHead && r.Method != http.MethodOptions:
		return nil
	case r.Header.Get("Sec-WebSocket-Key") != "" && !websocket.IsWebSocketUpgrade(r): // a handshake without its Upgrade header
		g.warnings.noUpgrade.Once(&g.setupLog).Stringer("from", socket.Peer(r)).
			Msg("WebSocket handshake without an Upgrade header: configure the proxy to forward it")
		return nil
	case strings.Contains(strings.ToLower(r.Header.Get("Connection")), "upgrade"): // to something else, or for limpet dev
		return nil
	}
	switch r.URL.Path {
	case "/healthz":
		return func(w http.ResponseWriter, _ *http.Request) { writeJSON(w, http.StatusOK, `{"alive":true}`) }
	case "/", "/readyz": // load balancers check / by default
		return func(w http.ResponseWriter, _ *http.Request) {
			ready := g.Ready() == nil && (g.cfg.Ready == nil || g.cfg.Ready())
			status := http.StatusOK
			if !ready {
				status = http.StatusServiceUnavailable
			}
			writeJSON(w, status, fmt.Sprintf(`{"ready":%t}`, ready))
		}
	}
	return nil
}

// writeJSON writes a JSON response that must not be cached.
func writeJSON(w http.ResponseWriter, status int, text string) {
	h := w.Header()
	h.Set("Cache-Control", "no-store")
	h.Set("Content-Type", "application/json")
	h.Set("X-Content-Type-Options", "nosniff")
	w.WriteHeader(status)
	io.WriteString(w, text+"\n")
}
