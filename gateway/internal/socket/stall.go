package socket

import (
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/wire"
)

// In a tunnel, TCP doubles its pauses between retransmissions, at each end separately. If the gateway's end resumes first,
// the client takes the connection for healthy, although its inputs may wait for many more seconds. So the gateway queues a
// go away for a stalled connection. Closing it would start the grace period while the player is still in the tunnel.

// stalledAfter is the silence from which a client whose full socket delivers nothing counts as stalled.
const stalledAfter = 2 * time.Second

// stallWatch is owned by the caller of Tend, except for writes.
type stallWatch struct {
	suspected bool   // the previous scan found the client silent and its socket full
	reported  bool   // a go away has been queued for this stall
	progress  uint64 // as of the previous scan

	// writes counts those that the writer goroutine has finished. Where the kernel does not tell what it has delivered, nothing
	// else distinguishes a busy writer from a blocked one.
	writes atomic.Uint64
}

// Tend must be called once per second, by one goroutine. It reports whether the client's network holds its output back.
func (c *Conn) Tend(now time.Time) (throttled bool) {
	throttled = c.Out.tendPath(c.Since(now))
	c.checkStall(c.IdleAt(now))
	return throttled
}

// checkStall asks a client to move to a new connection if nothing has passed in either direction since the previous scan.
func (c *Conn) checkStall(idle time.Duration) {
	e := c.extra.Load()
	if e == nil { // the socket has never been full
		return
	}
	w := &e.stall
	if idle < stalledAfter || !c.Out.waitsForSocket() {
		w.suspected, w.reported = false, false
		return
	}
	progress := c.Out.delivered() + w.writes.Load()
	hasProgressed := progress != w.progress || c.Out.advances()
	isStalled := w.suspected && !hasProgressed
	if isStalled && !w.reported {
		w.reported = true
		c.SendNow(Encode(wire.GoAway{}))
	}
	w.suspected, w.progress = true, progress
}

func (o *Outbox) waitsForSocket() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.writing
}
