package gateway

import (
	"slices"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/limpet-games/limpet/gateway/internal/ratelimit"
)

// connTable holds the open WebSockets and decides whether the gateway accepts more.
type connTable struct {
	// Static.
	limit int
	gauge prometheus.Gauge

	mu       sync.RWMutex
	open     []*conn   // unordered; guarded by mu, as is the rest
	users    []userTag // of open, by index
	reserved int       // connections in their handshake, about to be added
	full     bool      // as ready last reported
	draining bool      // reserve fails
	closed   bool      // add fails too, and draining is permanent
}

func (t *connTable) init(limit int, gauge prometheus.Gauge) { t.limit, t.gauge = limit, gauge }

// reserve takes a slot for a handshake; add or unreserve must follow. It returns false if the table is full or draining.
func (t *connTable) reserve() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.draining || len(t.open)+t.reserved >= t.limit {
		return false
	}
	t.reserved++
	return true
}

func (t *connTable) unreserve() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.reserved--
}

// add puts a connection into its reserved slot. If the table is closed, it frees the slot and returns false.
func (t *connTable) add(c *conn) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.reserved--
	if t.closed {
		return false
	}
	c.index = int32(len(t.open))
	t.open, t.users = append(t.open, c), append(t.users, 0)
	t.gauge.Inc()
	return true
}

func (t *connTable) remove(c *conn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	last := len(t.open) - 1
	t.open[c.index], t.users[c.index] = t.open[last], t.users[last]
	t.open[c.index].index = c.index
	t.open[last] = nil
	t.open, t.users = t.open[:last], t.users[:last]
	t.gauge.Dec()
}

// count returns the number of open and reserved connections.
func (t *connTable) count() int {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return len(t.open) + t.reserved
}

// all returns a copy of the open connections.
func (t *connTable) all() []*conn {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return slices.Clone(t.open)
}

// scan calls f for the open connections, without allocating and with no lock held. It may miss a connection if another
// is removed meanwhile.
func (t *connTable) scan(f func(*conn)) {
	var some [256]*conn
	for at, n := 0, len(some); n == len(some); at += n {
		t.mu.RLock()
		n = copy(some[:], t.open[min(at, len(t.open)):])
		t.mu.RUnlock()
		for _, c := range some[:n] {
			f(c)
		}
	}
}

// A full gateway is ready again once 1/reliefShare of its connections have ended. Without this hysteresis it would flap
// in a load balancer.
const reliefShare = ratelimit.ReliefShare

// ready returns an error while the table is draining or full.
func (t *connTable) ready() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if n := len(t.open) + t.reserved; n >= t.limit {
		t.full = true
	} else if n <= t.limit-max(1, t.limit/reliefShare) {
		t.full = false
	}
	switch {
	case t.draining:
		return errDraining
	case t.full:
		return errFull
	}
	return nil
}

// setDraining stops or resumes accepting connections. A closed table keeps draining.
func (t *connTable) setDraining(on bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.draining = on || t.closed
}

func (t *connTable) isDraining() bool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.draining
}

// close rejects all further connections, including reserved ones.
func (t *connTable) close() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.closed, t.draining = true, true
}
