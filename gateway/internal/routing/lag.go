package routing

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/internal/base/cluster/history"
)

// lagWatch records the delays that a gateway can see, for the history: of its own process here, of clients' connections
// in lag_clients.go, and of hosts in lag_hosts.go. Hosts record the delays of rooms and of the store.
type lagWatch struct {
	// Static.
	router *Router
	log    *history.Log // nil: nothing is measured

	stalls history.Stalls
	round  atomic.Uint32 // counts seconds; 0 until the first sweep
	deaf   atomic.Bool   // no host responds, and nothing shows that the network works

	mu        sync.Mutex
	trips     map[*Client]*roundTrips // of connections that had output recently; guarded by mu, as is the rest
	links     map[*hostLink]*linkProbe
	deafUntil time.Time // clients may not have been heard before this time, so they are not blamed
}

// tick is called by every sweep. next is the time until the next one, and slow is true once per second.
func (w *lagWatch) tick(now time.Time, next time.Duration, slow bool) {
	if w.log == nil {
		return
	}
	w.beat(now, next)
	if w.hearsNoHost(now) {
		w.mu.Lock()
		w.deafUntil = now.Add(next)
		w.mu.Unlock()
	}
	if slow {
		w.round.Add(1)
		w.checkClients(now)
		w.probeLinks(now)
		w.log.SettleLag(now)
	}
}

// beat records a stall of the process. The sweep also calls it before it waits, so that its own work does not count.
func (w *lagWatch) beat(now time.Time, next time.Duration) {
	w.log.Delay(history.Lagger{Cause: history.CauseGateway}, w.stalls.Beat(now, next), now, "its process was stopped or got no CPU")
}
