package gateway

import (
	"context"
	"time"

	"github.com/limpet-games/limpet/gateway/internal/routing"
	"github.com/limpet-games/limpet/internal/base/sys/timer"
)

// sweep maintains the pending connections, the routes and the limits, which have no timers of their own.
func (g *Gateway) sweep(ctx context.Context) {
	t := g.cfg.Alarms.New()
	defer t.Stop()
	var told time.Time
	for {
		began, every := time.Now(), routing.SweepInterval
		if g.conns.count() == 0 {
			every *= 2 // the period of the process's other chores
		}
		wait := timer.Aligned(began, every)
		g.router.AwaitSweep(began, wait)
		t.Set(began, wait)
		select {
		case <-ctx.Done():
			return
		case now := <-t.C:
			g.sockets.SweepPending(now)
			tell := now.Sub(told) >= routing.SlowSweepInterval-routing.SweepInterval/2
			g.cfg.Gate.ReportHostless(g.router.Sweep(now, tell))
			g.group.EndIdle()
			if tell {
				told = now
				g.metrics.Addresses.Set(float64(g.addresses.Sweep(now)))
				g.closeSlowest()
				g.sweepVersions()
			}
			g.reclaimPlaces(tell)
		}
	}
}
