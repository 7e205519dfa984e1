package socket

import (
	"net"
	"net/netip"
	"time"

	"github.com/limpet-games/limpet/gateway/internal/ratelimit"
)

// tlsCost is how many plain connections one over TLS counts for.
const tlsCost = 3

func newAcceptPacer(cfg *Config) *ratelimit.AcceptPacer {
	if cfg.TLS != nil {
		return ratelimit.NewAcceptPacer(cfg.Limits.Accepts, tlsCost)
	}
	return ratelimit.NewAcceptPacer(cfg.Limits.Accepts, 1)
}

// pacedListener limits the accept rate; excess connections wait in a queue, where they cost almost nothing.
// It closes connections whose address is at its limit.
type pacedListener struct {
	net.Listener
	srv  *Server
	done <-chan struct{} // closed when the gateway stops
}

// Accept implements net.Listener.
func (p pacedListener) Accept() (net.Conn, error) {
	for {
		nc, err := p.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if p.waitTurn(peerAddr(nc.RemoteAddr()), false) {
			return p.wrap(nc), nil
		}
		nc.Close()
	}
}

// waitTurn delays an accepted connection to keep the accept rate. It returns false if the address is at its limit.
// others is set if further connections are known to be waiting.
func (p pacedListener) waitTurn(peer netip.Addr, others bool) bool {
	if !p.srv.addresses.MayAddHTTP(peer, int(p.srv.http.open.Load())) {
		return false
	}
	p.srv.pending.slots.awaitShortQueue(p.done)
	now := time.Now()
	wait := p.srv.accepts.Reserve(now)
	p.srv.crowd.accepted(now, others || wait > 0)
	if wait == 0 {
		return true
	}
	p.srv.metrics.AcceptsPaced.Inc()
	t := time.NewTimer(wait)
	defer t.Stop()
	select {
	case <-t.C:
	case <-p.done:
	}
	return true
}
