package opshttp

import (
	"net/netip"
	"sync"
	"time"
)

// The rate limit on invalid tokens, per IPv4 address or IPv6 /64.
const (
	maxFailures     = 10              // burst
	failureInterval = 6 * time.Second // refill time of one attempt
	maxFailing      = 1024            // addresses tracked; the one that recovers soonest is evicted
	failureWindow   = maxFailures * failureInterval
)

// failures rate-limits invalid tokens by source address. The zero value is ready to use.
type failures struct {
	mu sync.Mutex
	// until holds, per address, the time at which its failures expire. Each failure adds failureInterval. Guarded by
	// mu.
	until map[netip.Addr]time.Time
}

// wait returns how long an address must wait before its next attempt.
func (f *failures) wait(from netip.Addr, now time.Time) time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	until, failing := f.until[subnet(from)]
	if !failing {
		return 0
	}
	return max(0, until.Sub(now)-failureWindow+failureInterval)
}

// failed records an invalid token. If too many addresses are tracked, it evicts one.
func (f *failures) failed(from netip.Addr, now time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.until == nil {
		f.until = map[netip.Addr]time.Time{}
	}
	from = subnet(from)
	if _, known := f.until[from]; !known && len(f.until) >= maxFailing {
		f.forget(now)
	}
	at := f.until[from]
	if at.Before(now) {
		at = now
	}
	f.until[from] = at.Add(failureInterval)
}

// forget evicts the addresses whose failures have expired or, if there are none, the one that expires first. The caller
// holds mu.
func (f *failures) forget(now time.Time) {
	var first netip.Addr
	for a, at := range f.until {
		if at.Before(now) {
			delete(f.until, a)
		} else if !first.IsValid() || at.Before(f.until[first]) {
			first = a
		}
	}
	if len(f.until) >= maxFailing {
		delete(f.until, first)
	}
}

// subnet returns the /64 of an IPv6 address, or an IPv4 address unchanged.
func subnet(a netip.Addr) netip.Addr {
	if !a.Is6() || a.Is4In6() {
		return a.Unmap()
	}
	p, err := a.Prefix(64)
	if err != nil {
		return a
	}
	return p.Addr()
}
