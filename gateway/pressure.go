package gateway

import (
	"cmp"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/base/sys/pressure"
	"github.com/limpet-games/limpet/wire"
)

// underPressure reports whether the process's pressure is at level l or above.
func (g *Gateway) underPressure(l pressure.Level) bool {
	return g.cfg.Pressure != nil && g.cfg.Pressure() >= l
}

// closeSlowest closes 1/closeShare of the connections, and at least one.
const closeShare = 50

// closeSlowest closes the connections with the most queued bytes, or else the longest idle time, while memory or file
// descriptors are about to run out. The sweep calls it once per second.
func (g *Gateway) closeSlowest() {
	if !g.underPressure(pressure.CutSlowest) {
		return
	}
	type cost struct {
		c     *conn
		bytes int
		idle  time.Duration
	}
	var all []cost
	for _, c := range g.conns.all() {
		if c.Closing() {
			continue
		}
		n, _ := c.Out.Depth()
		all = append(all, cost{c, n, c.Idle()})
	}
	slices.SortFunc(all, func(a, b cost) int { return cmp.Or(cmp.Compare(b.bytes, a.bytes), cmp.Compare(b.idle, a.idle)) })
	for _, one := range all[:min(len(all), 1+len(all)/closeShare)] {
		g.metrics.PressureRejected.WithLabelValues("connection").Inc()
		one.c.Close(wire.CloseSlow, "gateway is "+reason.TextShortOfResources)
	}
}
