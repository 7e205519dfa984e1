package socket

import (
	"net"
	"net/http"
	"net/netip"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/limpet-games/limpet/gateway/internal/ratelimit"
)

// httpConns limits the connections that are not WebSockets yet, in total and per address.
type httpConns struct {
	// Static.
	limit     int
	addresses *ratelimit.Addresses
	rejected  prometheus.Counter // because of limit
	handoff   *handoffListener   // passes connections from the loops to the HTTP server
	static    staticConns        // those that have left this count

	open       atomic.Int64
	explaining atomic.Int64 // calls of Server.explain
}

func (h *httpConns) init(limit int, addresses *ratelimit.Addresses, rejected prometheus.Counter) {
	h.limit, h.addresses, h.rejected, h.handoff = limit, addresses, rejected, newHandoffListener(limit)
}

// add counts a connection and reports whether it may stay open. The caller must call remove in either case.
func (h *httpConns) add(peer netip.Addr) bool {
	others := int(h.open.Add(1)) - 1
	full := others >= h.limit
	if full {
		h.rejected.Inc()
	}
	return h.addresses.AddHTTP(peer, others) && !full
}

// addProxied counts a proxy's connection for the client that its PROXY header names, and reports whether it may stay open.
func (h *httpConns) addProxied(client netip.Addr) bool {
	return h.addresses.AddHTTP(client, int(h.open.Load())-1)
}

// remove undoes add when the connection ends or becomes a WebSocket.
func (h *httpConns) remove(peer netip.Addr) {
	h.open.Add(-1)
	h.addresses.RemoveHTTP(peer)
}

// onConnState counts the HTTP server's connections, except those that a loop has already counted.
func (h *httpConns) onConnState(nc net.Conn, state http.ConnState) {
	peer, counted := peerOf(nc)
	switch state {
	case http.StateNew:
		if !counted && !h.add(peer) {
			_ = nc.Close()
		}
	case http.StateHijacked, http.StateClosed:
		if !h.static.remove(nc) {
			h.remove(peer)
		}
	}
}

// Crowded reports whether more than half of Limits.HTTP is in use, so that idle connections should be closed.
func (srv *Server) Crowded() bool { return srv.http.open.Load() > int64(srv.http.limit/2) }
