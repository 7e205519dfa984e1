package gateway

import (
	"context"
	"time"

	"github.com/limpet-games/limpet/internal/sys/timer"
	"github.com/limpet-games/limpet/wire"
)

// Pending connections and routes have no timers of their own: one periodic sweep maintains them all.
const (
	sweepInterval     = 250 * time.Millisecond
	slowSweepInterval = time.Second // between Waiting frames, and between scans of the connections, which cost a cache miss each
)

func (g *Gateway) sweep(ctx context.Context) {
	t := g.cfg.Alarms.New()
	defer t.Stop()
	var told time.Time
	for {
		began, every := time.Now(), sweepInterval
		if g.conns.count() == 0 {
			every *= 2 // the period of the process's other chores
		}
		wait := timer.Aligned(began, every)
		g.lag.beat(began, wait)
		t.Set(began, wait)
		select {
		case <-ctx.Done():
			return
		case now := <-t.C:
			g.sweepPending(now)
			g.routes.direct.sweep()
			g.group.endIdle()
			tell := now.Sub(told) >= slowSweepInterval-sweepInterval/2
			g.lag.tick(time.Now(), sweepInterval, tell)
			if tell {
				told = now
				g.metrics.addresses.Set(float64(g.addresses.Sweep(now)))
				g.closeSlowest()
				g.sweepVersions()
			}
			g.reclaimPlaces(tell)
			g.sweepRoutes(now, tell)
		}
	}
}

// sweepRoutes reattaches the sessions that are due, notifies clients that wait for their room, and redials hosts whose
// links broke.
func (g *Gateway) sweepRoutes(now time.Time, tell bool) {
	var told batch
	hostless := 0
	for _, r := range g.routes.reattaching() {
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
		if len(told.conns) >= writesPerCall {
			told.flush()
		}
	}
	told.flush()
	g.cfg.Gate.ReportHostless(hostless)
	g.redialLost()
}

// queueWaitingLocked queues the reason and the duration for each client that gets no output. The caller flushes b.
func (r *route) queueWaitingLocked(now time.Time, b *batch) {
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
		if waited := now.Sub(since); waited >= slowSweepInterval/2 {
			f := encode(wire.Waiting{Handle: r.handle, Code: code, ForMS: uint32(waited.Milliseconds())})
			// Each replaces the last, or they would fill what is left of a lagging client's outbox.
			f.class, f.id.typ = latest, wire.TypeWaiting
			s.conn.put(f)
			b.add(s.conn)
		}
	}
}
