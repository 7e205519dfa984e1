package routing

import (
	"time"

	"github.com/limpet-games/limpet/gateway/internal/socket"
	sys "github.com/limpet-games/limpet/internal/base/sys/socket"
	"github.com/limpet-games/limpet/wire"
)

// Routes have no timers of their own: one periodic sweep maintains them all.
const (
	SweepInterval     = 250 * time.Millisecond
	SlowSweepInterval = time.Second // between Waiting frames, and between scans of the connections, which cost a cache miss each
)

// AwaitSweep notes that the next sweep is due in wait. A later one shows a stall of the process.
func (rt *Router) AwaitSweep(now time.Time, wait time.Duration) { rt.lag.beat(now, wait) }

// Sweep must be called every SweepInterval, with slow set once per SlowSweepInterval. It returns the number of members whose
// room has no host.
func (rt *Router) Sweep(now time.Time, slow bool) (hostless int) {
	rt.routes.direct.sweep()
	rt.lag.tick(time.Now(), SweepInterval, slow)
	hostless = rt.sweepRoutes(now, slow)
	rt.redialLost()
	return hostless
}

// sweepRoutes reattaches the sessions that are due, and notifies clients that wait for their room.
func (rt *Router) sweepRoutes(now time.Time, tell bool) (hostless int) {
	var told socket.Batch
	for _, r := range rt.routes.reattaching() {
		r.mu.Lock()
		if r.host != nil {
			r.reattachLocked(now)
		}
		r.checkOutageLocked(now)
		if !r.broken { // that may last for days, while its members play in other rooms
			hostless += r.hostLost
		}
		if tell {
			r.queueWaitingLocked(now, &told)
		}
		r.mu.Unlock()
		if told.Len() >= sys.MaxBatch {
			told.Flush()
		}
	}
	told.Flush()
	return hostless
}

// queueWaitingLocked queues the reason and the duration for each client that gets no output. The caller flushes b.
func (r *route) queueWaitingLocked(now time.Time, b *socket.Batch) {
	for _, s := range r.members {
		if s.state == live {
			continue
		}
		code, since := wire.CodeUnavailable, r.hostLostSince
		if r.broken {
			code = wire.CodeRoomBroken
		}
		if s.state.lagging() {
			code, since = wire.CodeBusy, s.retryTimesLocked().behindAt
		}
		if waited := now.Sub(since); waited >= SlowSweepInterval/2 {
			b.Put(&s.conn.Conn, socket.WaitingFrame(wire.Waiting{Handle: r.handle, Code: code, ForMS: uint32(waited.Milliseconds())}))
		}
	}
}

// waitingThreshold is how long a member must be without its room to count as waiting. A host's failover or handover
// takes less.
const waitingThreshold = 2 * time.Second

// Waiting returns the number of members who have been without their room for waitingThreshold.
func (rt *Router) Waiting(now time.Time) (n int) {
	for _, r := range rt.routes.reattaching() {
		r.mu.RLock()
		if r.hostLost > 0 && now.Sub(r.hostLostSince) >= waitingThreshold {
			n += r.hostLost
		}
		r.mu.RUnlock()
	}
	return n
}
