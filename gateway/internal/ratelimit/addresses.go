package ratelimit

import (
	"net/netip"
	"sync"
	"time"
)

// AddressConfig configures Addresses. The functions are required, and must not block or call back.
type AddressConfig struct {
	// Connections is the maximum of an address's WebSockets, and of its HTTP connections. 0 limits it by its share.
	Connections int
	// Handshakes is the maximum rate of an address's handshakes. 0 sets no limit.
	Handshakes int

	HTTP   int // the gateway's limit on HTTP connections
	Admits int // its rate of joins and resumes

	// Exempt reports whether an address has no limits, as for a proxy that many clients share.
	Exempt func(netip.Addr) bool
	// Rejected is called for every rejection. limit is "connections", "http", "handshakes", "joins", "rooms", or that of Reject.
	Rejected func(limit string)
	// Warn is called for an address's rejections until it returns true.
	Warn func(a netip.Addr, limit string) bool
}

// Addresses limits connections and handshakes per IPv4 address or IPv6 /64, the smallest block that a subscriber gets.
// Loopback is not limited, because local clients and proxies connect from there. It is safe for concurrent use.
type Addresses struct {
	cfg   AddressConfig
	start time.Time // origin of the buckets' times

	// arrival is held from reading the load until the slot is reserved, so that no verdict counts on a slot that another
	// handshake takes. It is locked before mu.
	arrival sync.Mutex

	mu       sync.Mutex
	uses     map[netip.Addr]*addressUse // guarded by mu, as is the rest
	largest  *addressUse                // the one with the most places, as of the last Place or Sweep; never nil
	unplaced int                        // WebSockets that are Arriving or Leaving
	waiting  int                        // calls of AwaitWebSocket
	period   time.Duration              // when the current period of the peaks began
}

// NewAddresses returns a limiter that has counted nothing yet.
func NewAddresses(cfg AddressConfig) *Addresses {
	return &Addresses{cfg: cfg, start: time.Now(), uses: map[netip.Addr]*addressUse{}, largest: &addressUse{}}
}

// addressUse holds the counts of one address.
type addressUse struct {
	webSockets int             // in any stage
	placed     int             // of webSockets
	recent     peak            // of placed
	held       []time.Duration // when each call of RemoveAndHold expires, in order; at most recent
	waiting    int             // calls of AwaitWebSocket
	turn       chan struct{}   // capacity 1: held by the first of them; nil until one has waited

	http int // connections that are not WebSockets (yet)

	rooms       int           // see SetRooms
	roomsEarned time.Duration // when it may open maxRooms at once again

	handshakes Bucket
	joins      Bucket
	warned     bool // Warn has returned true
}

// inUse reports whether the entry counts something that will be subtracted again.
func (n *addressUse) inUse() bool { return n.webSockets+n.http+n.waiting > 0 }

// maxAddresses limits the table. Only addresses without open connections can be evicted; the number of the others is
// limited by the number of connections.
const maxAddresses = 1 << 16

// Block returns the key under which a client is counted.
func Block(a netip.Addr) netip.Addr {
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

// Unlimited reports whether an address is not counted.
func (t *Addresses) Unlimited(a netip.Addr) bool {
	return !a.IsValid() || a.Unmap().IsLoopback() || t.cfg.Exempt(a)
}

// admit calls allow with the entry of a limited address, and reports a rejection to the callbacks.
func (t *Addresses) admit(a netip.Addr, limit string, allow func(n *addressUse) bool) bool {
	if t.Unlimited(a) {
		return true
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	n := t.useLocked(a)
	if n != nil && allow(n) {
		return true
	}
	t.cfg.Rejected(limit)
	if n != nil && !n.warned {
		n.warned = t.cfg.Warn(a, limit)
	}
	return false
}

// Reject reports to the callbacks that the caller has rejected a client because of its address.
func (t *Addresses) Reject(a netip.Addr, limit string) {
	t.admit(a, limit, func(*addressUse) bool { return false })
}

// update calls f with the entry of a limited address, if it has one.
func (t *Addresses) update(a netip.Addr, f func(n *addressUse)) {
	if t.Unlimited(a) { // other addresses in its block may be counted
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if n := t.uses[Block(a)]; n != nil {
		f(n)
	}
}

// Slots are a gateway's slots for WebSockets.
type Slots interface {
	Load() Load
	// Reserve takes a slot. It returns false if the gateway is full or draining.
	Reserve() bool
}

// AddWebSocket reserves a slot and counts a WebSocket as Arriving, if it returns Admitted.
func (t *Addresses) AddWebSocket(a netip.Addr, s Slots) Verdict { return t.addWebSocket(a, s, false) }

func (t *Addresses) addWebSocket(a netip.Addr, s Slots, firstInLine bool) Verdict {
	t.arrival.Lock()
	defer t.arrival.Unlock()
	v := t.countWebSocket(a, s.Load(), firstInLine)
	if v == Admitted && !s.Reserve() {
		t.RemoveWebSocket(a, Arriving)
		return Full
	}
	return v
}

// countWebSocket applies the limits on the address.
func (t *Addresses) countWebSocket(a netip.Addr, l Load, firstInLine bool) Verdict {
	v := Admitted
	ok := t.admit(a, "connections", func(n *addressUse) bool {
		switch {
		case n.waiting > 0 && !firstInLine:
			v = Wait
		case t.sharing():
			v = t.arrivalLocked(n, l)
		case n.webSockets >= t.cfg.Connections:
			v = Refused
		}
		if v == Admitted {
			t.countArrivalLocked(n)
		}
		return v != Refused
	})
	if !ok {
		return Refused
	}
	return v
}

func (t *Addresses) countArrivalLocked(n *addressUse) {
	n.webSockets++
	t.unplaced++
}

// RemoveWebSocket stops counting a WebSocket that has ended in the given stage.
func (t *Addresses) RemoveWebSocket(a netip.Addr, s Stage) {
	t.update(a, func(n *addressUse) { t.removeLocked(n, s) })
}

func (t *Addresses) removeLocked(n *addressUse, s Stage) {
	switch { // neither case applies to one that found the table full
	case s == Placed && n.placed > 0:
		n.webSockets--
		n.placed--
	case s != Placed && n.webSockets > n.placed:
		n.webSockets--
		t.unplaced--
	}
}

// crowdPart returns how much of a limit on HTTP connections may be in use when a crowd gets another.
func crowdPart(limit int) int { return limit - limit/4 }

// mayAddHTTP reports whether an address may open another HTTP connection, beside the gateway's open ones.
func (t *Addresses) mayAddHTTP(n *addressUse, open int) bool {
	if !t.sharing() {
		return n.http < t.cfg.Connections
	}
	return n.http < FewConnections || open < crowdPart(t.cfg.HTTP)
}

// MayAddHTTP reports whether an address may open another HTTP connection, without counting one. open is the number that
// the gateway has.
func (t *Addresses) MayAddHTTP(a netip.Addr, open int) bool {
	return t.admit(a, "http", func(n *addressUse) bool { return t.mayAddHTTP(n, open) })
}

// AddHTTP counts a connection that is not a WebSocket yet, and reports whether the address is within its limit. The
// caller must call RemoveHTTP in either case. open is the number of the gateway's other HTTP connections.
func (t *Addresses) AddHTTP(a netip.Addr, open int) bool {
	return t.admit(a, "http", func(n *addressUse) bool {
		allowed := t.mayAddHTTP(n, open)
		n.http++
		return allowed
	})
}

// RemoveHTTP undoes AddHTTP when the connection ends or becomes a WebSocket.
func (t *Addresses) RemoveHTTP(a netip.Addr) {
	t.update(a, func(n *addressUse) { n.http = max(0, n.http-1) })
}

// AllowHandshake counts a handshake. It returns false if the address exceeds a configured rate.
func (t *Addresses) AllowHandshake(a netip.Addr, now time.Time) bool {
	return t.cfg.Handshakes == 0 || t.admit(a, "handshakes", func(n *addressUse) bool {
		return n.handshakes.Allow(now.Sub(t.start), t.cfg.Handshakes)
	})
}

// AllowJoin counts a join or resume. It returns false if a crowd exceeds two thirds of the gateway's rate.
func (t *Addresses) AllowJoin(a netip.Addr, now time.Time, resume bool) bool {
	return !t.sharing() || t.admit(a, "joins", func(n *addressUse) bool {
		return n.placed < FewConnections || n.joins.allowJoin(now.Sub(t.start), t.cfg.Admits-t.cfg.Admits/3, resume)
	})
}

// Open returns the connections that are counted for an address.
func (t *Addresses) Open(a netip.Addr) (webSockets, http int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if n := t.uses[Block(a)]; n != nil {
		return n.webSockets, n.http
	}
	return 0, 0
}

// useLocked finds or creates the entry of an address. It returns nil if the table is full.
func (t *Addresses) useLocked(a netip.Addr) *addressUse {
	a = Block(a)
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

// evictLocked removes an address without open connections. It returns false if it finds none in a sample.
func (t *Addresses) evictLocked() bool {
	looked := 0
	for a, n := range t.uses {
		if !n.inUse() {
			delete(t.uses, a)
			return true
		}
		if looked++; looked == 64 {
			break
		}
	}
	return false
}

// Sweep removes the addresses about which there is nothing to remember, and returns how many remain. Call it every second.
func (t *Addresses) Sweep(now time.Time) int {
	t.mu.Lock()
	defer t.mu.Unlock()
	at := now.Sub(t.start)
	nextPeriod := at-t.period >= peakPeriod
	if nextPeriod {
		t.period = at
	}
	for a, n := range t.uses {
		for len(n.held) > 0 && n.held[0] <= at {
			n.held = n.held[1:]
		}
		if nextPeriod {
			n.recent = peak{current: n.placed, previous: n.recent.current}
		}
		if n.placed > t.largest.placed {
			t.largest = n
		}
		wasBusy := n.recent.most() >= FewConnections || n.roomsEarned > at
		if !n.inUse() && !wasBusy && n.handshakes.full(at) {
			delete(t.uses, a)
		}
	}
	return len(t.uses)
}
