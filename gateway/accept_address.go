package gateway

import (
	"net"
	"net/netip"
	"sync"
	"time"
)

// addressLimiter counts the connections and handshakes of each address, or of each /64 of IPv6, of which a customer has
// at least one. It does not limit loopback, where this machine's own clients and proxies connect from, nor trusted
// proxies: what counts as theirs comes from many players that they don't name.
type addressLimiter struct {
	limits   *Limits
	metrics  *metrics
	proxies  proxies
	warnings *setupWarnings
	start    time.Time // what the buckets count from

	mu   sync.Mutex
	uses map[netip.Addr]*addressUse // guarded by mu
}

// addressUse is what one address has open and has done.
type addressUse struct {
	webSockets int
	http       int // connections that are not WebSockets (yet)
	handshakes bucket
	logged     bool // a refusal has been logged
}

func newAddressLimiter(l *Limits, m *metrics, p proxies, a *setupWarnings) *addressLimiter {
	return &addressLimiter{limits: l, metrics: m, proxies: p, warnings: a, start: time.Now(), uses: map[netip.Addr]*addressUse{}}
}

// maxAddresses bounds the addresses that are remembered. Only those with nothing open can be forgotten, and there are
// no more others than connections.
const maxAddresses = 1 << 16

// addressBlock returns the address or /64 that a client counts for.
func addressBlock(a netip.Addr) netip.Addr {
	a = a.Unmap().WithZone("")
	if a.Is4() {
		return a
	}
	p, err := a.Prefix(64)
	if err != nil {
		return a
	}
	return p.Addr()
}

// unlimited reports whether an address is not counted.
func (t *addressLimiter) unlimited(a netip.Addr) bool {
	return !a.IsValid() || a.Unmap().IsLoopback() || t.proxies.contain(a)
}

// admit reports whether an address may have what allow decides on and counts.
func (t *addressLimiter) admit(a netip.Addr, what string, allow func(n *addressUse) bool) bool {
	if t.unlimited(a) {
		return true
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	n := t.useLocked(a)
	if n != nil && allow(n) {
		return true
	}
	t.metrics.perAddress.WithLabelValues(what).Inc()
	if n == nil || n.logged {
		return false
	}
	if line := t.warnings.log.Warn(); line != nil { // the address may be a proxy that many players come through
		n.logged = true
		line.Stringer("address", a).Str("what", what).
			Msg("players from this address are refused, since it has reached its limit: if it is a proxy or a load balancer, " +
				"name it in --trusted-proxies; if many players share it, raise --address-connections and --address-handshakes")
	}
	return false
}

// remove decrements a count of an address.
func (t *addressLimiter) remove(a netip.Addr, count func(n *addressUse) *int) {
	if t.unlimited(a) { // others of its block are counted
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if n := t.uses[addressBlock(a)]; n != nil && *count(n) > 0 {
		*count(n)--
	}
}

// addWebSocket counts a WebSocket, unless its address has as many as it may.
func (t *addressLimiter) addWebSocket(a netip.Addr) bool {
	return t.admit(a, "connections", func(n *addressUse) bool {
		if n.webSockets >= t.limits.AddressConnections {
			return false
		}
		n.webSockets++
		return true
	})
}

// removeWebSocket undoes addWebSocket.
func (t *addressLimiter) removeWebSocket(a netip.Addr) {
	t.remove(a, func(n *addressUse) *int { return &n.webSockets })
}

// mayAddHTTP reports whether an address may have one more connection that is not a WebSocket yet. It is asked before the
// connection costs anything.
func (t *addressLimiter) mayAddHTTP(a netip.Addr) bool {
	return t.admit(a, "http", func(n *addressUse) bool { return n.http < t.limits.AddressConnections })
}

// addHTTP counts a connection that is not a WebSocket yet, and reports whether its address may have it. Either way
// removeHTTP must follow.
func (t *addressLimiter) addHTTP(a netip.Addr) bool {
	return t.admit(a, "http", func(n *addressUse) bool {
		n.http++
		return n.http <= t.limits.AddressConnections
	})
}

// removeHTTP undoes addHTTP when the connection ends or becomes a WebSocket.
func (t *addressLimiter) removeHTTP(a netip.Addr) {
	t.remove(a, func(n *addressUse) *int { return &n.http })
}

// allowHandshake counts a handshake, unless the address has made too many.
func (t *addressLimiter) allowHandshake(a netip.Addr, now time.Time) bool {
	return t.admit(a, "handshakes", func(n *addressUse) bool {
		return n.handshakes.allow(now.Sub(t.start), t.limits.AddressHandshakes)
	})
}

// useLocked finds or makes the entry of an address. Returns nil if there is no room for one.
func (t *addressLimiter) useLocked(a netip.Addr) *addressUse {
	a = addressBlock(a)
	if n := t.uses[a]; n != nil {
		return n
	}
	if len(t.uses) >= maxAddresses && !t.evictLocked() {
		return nil
	}
	n := &addressUse{}
	t.uses[a] = n
	return n
}

// evictLocked forgets an address with nothing open. Returns false if it has not found one.
func (t *addressLimiter) evictLocked() bool {
	looked := 0
	for a, n := range t.uses {
		if n.webSockets+n.http == 0 {
			delete(t.uses, a)
			return true
		}
		if looked++; looked == 64 {
			break
		}
	}
	return false
}

// sweep forgets the addresses whose entry is as good as new.
func (t *addressLimiter) sweep(now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for a, n := range t.uses {
		if n.webSockets+n.http == 0 && n.handshakes.full(now.Sub(t.start)) {
			delete(t.uses, a)
		}
	}
	t.metrics.addresses.Set(float64(len(t.uses)))
}

// peerAddr returns the IP address of a TCP address.
func peerAddr(a net.Addr) netip.Addr {
	if t, ok := a.(*net.TCPAddr); ok {
		return t.AddrPort().Addr().Unmap().WithZone("")
	}
	return netip.Addr{}
}
