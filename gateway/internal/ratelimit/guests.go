package ratelimit

import (
	"net/netip"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/recent"
)

const (
	maxGuestEntries = 1 << 15 // of each of the two tables; the oldest entry is evicted
	siteFactor      = 8       // an IPv6 /48, which one customer may own, has the allowance of this many addresses
)

// Guests limits the new guests per IPv4 address or IPv6 /64, and per IPv6 /48. An hour's allowance can be used in one
// burst, as by a school behind one NAT. Loopback is not limited. It is safe for concurrent use.
type Guests struct {
	interval time.Duration // in which an address earns one guest

	mu      sync.Mutex
	full    recent.Map[netip.Prefix, time.Time] // when the allowance is whole again
	counted recent.Map[string, struct{}]        // by guest ID
}

// NewGuests returns a limiter that allows each address perHour guests per hour.
func NewGuests(perHour int) *Guests {
	return &Guests{
		interval: time.Hour / time.Duration(perHour),
		full:     recent.NewMap[netip.Prefix, time.Time](maxGuestEntries),
		counted:  recent.NewMap[string, struct{}](maxGuestEntries),
	}
}

// Admit counts a guest against an address, unless it has counted that guest recently. If the address is at its limit,
// Admit counts nothing and returns how long to wait. fresh reports whether the guest was counted now.
func (g *Guests) Admit(a netip.Addr, id string, now time.Time) (fresh bool, wait time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if _, ok := g.counted.Get(id); ok {
		return false, 0
	}
	next := g.costs(a.Unmap().WithZone(""))
	for block, cost := range next {
		if full, _ := g.full.Get(block); full.After(now) {
			next[block] = full.Sub(now) + cost
		}
		wait = max(wait, next[block]-time.Hour)
	}
	if wait > 0 {
		return false, wait
	}
	for block, debt := range next {
		g.full.Put(block, now.Add(debt))
	}
	g.counted.Put(id, struct{}{})
	return true, 0
}

// costs returns the blocks that an address counts against, and the time that each needs to earn a guest.
func (g *Guests) costs(a netip.Addr) map[netip.Prefix]time.Duration {
	block := func(bits int) netip.Prefix { return netip.PrefixFrom(a, bits).Masked() }
	switch {
	case !a.IsValid() || a.IsLoopback():
		return nil
	case a.Is4():
		return map[netip.Prefix]time.Duration{block(32): g.interval}
	}
	return map[netip.Prefix]time.Duration{block(64): g.interval, block(48): g.interval / siteFactor}
}
