package routes

import (
	"context"
	"net/http"
	"net/netip"
	"sync"
)

const (
	// maxAddressRequests is how many requests an IPv4 address or IPv6 /64 may have in flight once crowdedAt are in all. Its
	// further ones wait. Loopback is exempt.
	maxAddressRequests = 128
	crowdedAt          = maxRequests * 3 / 4
	maxWaitingRequests = 1024 // further ones get status 429
)

// inFlight counts a gateway's requests. It is safe for concurrent use.
type inFlight struct {
	waiting chan struct{} // a semaphore of maxWaitingRequests

	mu        sync.Mutex
	all       int                  // guarded by mu
	byAddress map[netip.Prefix]int // of all; guarded by mu
}

func newInFlight() *inFlight {
	return &inFlight{waiting: make(chan struct{}, maxWaitingRequests), byAddress: map[netip.Prefix]int{}}
}

// admit counts a request until release is called. At a limit it returns nil and a status. If that is the limit of the
// address, it first waits for up to hostTimeout.
func (f *inFlight) admit(ctx context.Context, remote string) (release func(), status int) {
	at, _ := netip.ParseAddrPort(remote) // all invalid addresses count as one
	if release, status = f.try(at.Addr()); status != http.StatusTooManyRequests {
		return release, status
	}
	select {
	case f.waiting <- struct{}{}:
		defer func() { <-f.waiting }()
	default:
		return nil, status
	}
	ctx, cancel := context.WithTimeout(ctx, hostTimeout)
	defer cancel()
	for range hostBackoff.Attempts(ctx) {
		if release, status = f.try(at.Addr()); release != nil {
			break
		}
	}
	return release, status
}

// try is like admit, but does not wait.
func (f *inFlight) try(from netip.Addr) (release func(), status int) {
	block, _ := from.Prefix(min(64, from.BitLen()))
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case f.all >= crowdedAt && f.byAddress[block] >= maxAddressRequests && !from.IsLoopback():
		return nil, http.StatusTooManyRequests
	case f.all >= maxRequests:
		return nil, http.StatusServiceUnavailable
	}
	f.all++
	f.byAddress[block]++
	return func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.all--
		if f.byAddress[block]--; f.byAddress[block] == 0 {
			delete(f.byAddress, block)
		}
	}, 0
}
