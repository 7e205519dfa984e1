package socket

import (
	"net"
	"net/http"
	"net/netip"
	"sync"

	"github.com/limpet-games/limpet/gateway/internal/metrics"
	"github.com/limpet-games/limpet/gateway/internal/ratelimit"
)

const (
	// staticPerAddress multiplies Limits.AddressConnections: a browser opens six connections for one page.
	staticPerAddress = 8
	// staticReserveShare divides the limit into a reserve for the addresses that have less than half as many.
	staticReserveShare = 4
)

// staticConns limits the connections that have sent a request for Server.ServeDownload. They are counted apart from those that
// may become WebSockets, so that downloads cannot keep players out.
type staticConns struct {
	// Static.
	perAddress int // 0 limits an address by its share
	addresses  *ratelimit.Addresses
	metrics    *metrics.Set

	mu      sync.Mutex
	open    map[net.Conn]netip.Addr // the block that each is counted for; guarded by mu
	byBlock map[netip.Addr]int      // of open; guarded by mu
}

func (s *staticConns) init(l *Limits, addresses *ratelimit.Addresses, m *metrics.Set) {
	s.perAddress, s.addresses, s.metrics = staticPerAddress*l.AddressConnections, addresses, m
	s.open, s.byBlock = map[net.Conn]netip.Addr{}, map[netip.Addr]int{}
}

// admit counts a connection unless it is counted already or a limit is reached. crowded reports that more than half of a
// limit is in use.
func (s *staticConns) admit(nc net.Conn, peer netip.Addr, limit int) (ok, added, crowded bool) {
	var block netip.Addr // zero for all addresses without limits
	if !s.addresses.Unlimited(peer) {
		block = ratelimit.Block(peer)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, ok = s.open[nc]; !ok && len(s.open) < limit && (!block.IsValid() || s.mayAddLocked(peer, limit)) {
		s.open[nc], ok, added = block, true, true
		s.byBlock[block]++
		s.metrics.StaticConns.Inc()
	}
	nearFixedLimit := block.IsValid() && s.perAddress > 0 && s.byBlock[block] > s.perAddress/2
	return ok, added, len(s.open) > limit/2 || nearFixedLimit
}

// mayAddLocked reports whether an address may have another connection. If not, it reports the rejection.
func (s *staticConns) mayAddLocked(peer netip.Addr, limit int) bool {
	held, reserve := s.byBlock[ratelimit.Block(peer)], limit/staticReserveShare
	switch {
	case s.perAddress > 0 && held >= s.perAddress:
		s.addresses.Reject(peer, "http")
	case s.perAddress == 0 && held >= reserve/2 && len(s.open) >= limit-reserve:
		s.addresses.Reject(peer, "pages")
	default:
		return true
	}
	return false
}

// remove removes a connection, and reports whether it was counted.
func (s *staticConns) remove(nc net.Conn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	block, ok := s.open[nc]
	if ok {
		delete(s.open, nc)
		s.byBlock[block]--
		if s.byBlock[block] == 0 {
			delete(s.byBlock, block)
		}
		s.metrics.StaticConns.Dec()
	}
	return ok
}

// ServeDownload passes a request to serve, unless limit connections have sent such requests. It may take any time while it
// makes progress.
func (srv *Server) ServeDownload(w http.ResponseWriter, r *http.Request, limit int, serve http.HandlerFunc) {
	ok, added, crowded := srv.http.static.admit(serverConn(r), Peer(r), limit)
	if !ok || crowded {
		w.Header().Set("Connection", "close") // idle connections must leave room for active ones
	}
	if !ok {
		srv.metrics.StaticRejected.Inc()
		w.Header().Set("Retry-After", "2")
		http.Error(w, "too many connections", http.StatusServiceUnavailable)
		return
	}
	if added {
		srv.http.remove(Peer(r))
		if a := requestConn(r); a != nil {
			limitUnsent(socketOf(a.stream))
		}
	}
	t := &staticTransfer{ResponseWriter: w, timeout: srv.limits.HTTPIdle}
	defer t.finish()
	if r.ContentLength != 0 {
		r = new(*r) // the HTTP server goes on using the original
		r.Body = &upload{r.Body, t}
	}
	serve(t, r)
}
